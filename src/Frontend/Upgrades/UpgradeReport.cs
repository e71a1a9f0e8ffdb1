using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Actors;
using MailCluster.Admin.Commands;
using static System.FormattableString;

namespace MailCluster.Frontend.Upgrades;

internal sealed record AffectedReport(string Id, string Description, string Remedy, IReadOnlyList<string> Accounts);

/// <summary>The result of "upgrade check". A null value was not checked, because an earlier step failed.</summary>
internal sealed class UpgradeReport
{
    private const int AccountsShown = 50;

    public string Version { get; } = ProgramVersion.Short;

    public bool ConfigurationValid { get; set; } = true;

    public string? Store { get; set; }

    public long? Migrations { get; set; }

    /// <summary>Null if there is no way back.</summary>
    public string? CanGoBackTo { get; set; }

    /// <summary>The settings with which that version would not start. Null if there is no way back.</summary>
    public List<RefusedSetting>? RefusedSettings { get; set; }

    /// <summary>The earlier version whose upgrade the first start finishes, or null.</summary>
    public string? FinishesUpgradeTo { get; set; }

    /// <summary>The reasons why a node of this version would not start.</summary>
    public List<string> Problems { get; } = [];

    public List<string> Warnings { get; } = [];

    public List<AffectedReport>? Changes { get; set; }

    public void Print(Terminal terminal)
    {
        terminal.Line($"Configuration: {(ConfigurationValid ? "valid" : "not valid")} for {Version}");
        if (Store is not null)
        {
            terminal.Line(Invariant($"Store: {Store}; migrations to apply: {Migrations}"));
            terminal.Line($"Way back: {DescribeWayBack()}");
        }

        if (Changes is [])
        {
            terminal.Line("Accounts that will behave differently: none found");
        }

        Changes?.ForEach(change => Print(terminal, change));
        Warnings.ForEach(warning => terminal.Line($"Warning: {warning}"));
        Problems.ForEach(problem => terminal.Line($"Error: {problem}"));
    }

    private string DescribeWayBack()
    {
        if (CanGoBackTo is null)
        {
            return "none, except by restoring a backup";
        }

        var wayBack = $"{CanGoBackTo} starts on this store until the upgrade is finished";
        return RefusedSettings is [_, ..] ? $"{wayBack}, but not with this configuration" : wayBack;
    }

    private static void Print(Terminal terminal, AffectedReport change)
    {
        terminal.Line("");
        terminal.Line(change.Description);
        foreach (var account in change.Accounts.Take(AccountsShown))
        {
            terminal.Line($"  {account}");
        }

        if (change.Accounts.Count > AccountsShown)
        {
            terminal.Line(Invariant($"  and {change.Accounts.Count - AccountsShown} more, which --json lists"));
        }

        terminal.Line(change.Remedy);
    }
}

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(UpgradeReport))]
internal sealed partial class UpgradeReportJson : JsonSerializerContext;
