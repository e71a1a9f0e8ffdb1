using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Actors;
using MailCluster.Storage.Upgrades;
using static System.FormattableString;

namespace MailCluster.Admin.Maintenance.Upgrades;

/// <param name="FinishAfter">Zero if only the command finishes an upgrade.</param>
internal sealed record UpgradeSettings(TimeSpan FinishAfter)
{
    public static UpgradeSettings Default { get; } = new(TimeSpan.FromDays(7));
}

internal sealed record UpgradeView(
    [property: Description("The version of the node that answers")] string Version,
    bool Finished,
    [property: Description("The version that can still start on the store, or null")] string? CanGoBackTo,
    [property: Description("The members that run the previous version")] IReadOnlyList<string> OldNodes,
    [property: Description("The running time until the upgrade finishes by itself, or null if it will not")]
    long? FinishesInSeconds)
{
    public static UpgradeView Of(UpgradeState state, UpgradeSettings settings)
    {
        if (state.IsFinished)
        {
            return new(ProgramVersion.Short, Finished: true, null, [], null);
        }

        var left = Math.Max(0, (long)(settings.FinishAfter - state.Running).TotalSeconds);
        return new(
            ProgramVersion.Short, Finished: false, Release.Previous.Name, state.OldNodes,
            settings.FinishAfter > TimeSpan.Zero ? left : null);
    }

    /// <summary>Returns the text that the command, doctor and the console show.</summary>
    public string Describe()
    {
        if (Finished)
        {
            return $"The upgrade to {Version} is finished. Earlier versions cannot start on this store.";
        }

        var open = $"The upgrade to {Version} is not finished, so you can still go back to {CanGoBackTo}.";
        if (OldNodes.Count > 0)
        {
            return $"{open} These nodes run {CanGoBackTo}: {string.Join(", ", OldNodes)}.";
        }

        if (FinishesInSeconds is not { } seconds)
        {
            return $"{open} It will not finish by itself.";
        }

        var left = TimeSpan.FromSeconds(seconds);
        var time = Invariant($"{left.Days} d {left.Hours} h {left.Minutes} min");
        return $"{open} It finishes by itself after another {time} of running time.";
    }
}

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(UpgradeView))]
internal sealed partial class UpgradeJson : JsonSerializerContext;
