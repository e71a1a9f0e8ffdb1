using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Storage.Declarations;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores.Migration.Settings;

namespace MailCluster.Admin.Migration.Exports;

/// <summary>Applies one part of an export's settings to a tenant whose users have been imported.</summary>
internal sealed class SettingsImportOperations(
    CallerDirectory lookup, SettingsStore store, SecretProtector secrets)
{
    /// <summary>No part that <see cref="SettingsExport"/> writes has more.</summary>
    private const int RowsMax = 3000;

    public async Task<Outcome<SettingsImportView>> ImportAsync(
        Caller caller, string name, SettingsImport import, CancellationToken cancellationToken)
    {
        var denied = import.Trust ? RequireTrust(caller) : caller.Require(Permission.ChangeTenant);
        if ((denied ?? Check(import)) is { } refusal)
        {
            return refusal;
        }

        var tenant = await lookup.FindTenantAsync(caller, name, cancellationToken);
        var mayBeAbsent = import.DryRun && caller.IsHost;
        if (tenant is null && !mayBeAbsent)
        {
            return Refusal.NotFound("tenant", name);
        }

        var target = new ImportTarget(
            tenant?.Id ?? new(SettingsOwner.Absent), tenant?.Name ?? name, import.Domains,
            import.Export is null ? ImportedExport.Unnamed : new(import.Export, import.WithRights, import.Moving));
        var authority = AuthorityOf(caller, import);
        using var audit = caller.Audit("settings.import", target.Id, target.Name).Set("trust", null, import.Trust)
            .Set("withRights", false, target.Export.WithRights);
        var notes = await store.ImportAsync(
            target, import.Entries, new(authority, import.DryRun, secrets, SettingChecks.FindProblem),
            all => audit.Set("settings", null, NamesOfApplied(all)), cancellationToken);
        return new SettingsImportView(notes);
    }

    /// <summary>The command line checks all parts with this before it imports anything.</summary>
    public static Refusal? Check(SettingsImport import)
    {
        if (!import.Entries.All(IsValid))
        {
            return Refusal.Invalid("The request", "An entry has a null, or an invalid domain or user.");
        }

        var isTooLarge = import.Entries.Count > SettingsExport.EntriesPerPart
            || import.Entries.Sum(static each => each.Rows) > RowsMax;
        if (isTooLarge)
        {
            return Refusal.Invalid(
                "The request", $"A part may have {SettingsExport.EntriesPerPart} entries with {RowsMax} rows in all.");
        }

        if (import.Domains.Any(static domain => MailAddressText.DomainFault(domain) is not null))
        {
            return Refusal.Invalid("The request", "One of its domains is not valid.");
        }

        return ExportFields.Check(import.Export);
    }

    /// <summary>A trusted import can add administrators, tokens and a login provider, which outlast a token.</summary>
    public static Refusal? RequireTrust(Caller caller) => caller.Require(Permission.ChangeHost)
        ?? caller.RequireLasting("import with --trust");

    private static bool IsValid(SettingsEntry? entry)
    {
        if (entry?.Tables?.IsWellFormed() != true)
        {
            return false;
        }

        if (entry.Domain is null)
        {
            return entry.User is null;
        }

        if (MailAddressText.DomainFault(entry.Domain) is not null)
        {
            return false;
        }

        return entry.User is null || MailAddressText.LocalPartFault(entry.User) is null;
    }

    private static Authority AuthorityOf(Caller caller, SettingsImport import)
    {
        if (import.Trust)
        {
            return Authority.Trusted;
        }

        return caller.IsHost ? Authority.Host : Authority.Tenant;
    }

    private static string[] NamesOfApplied(IEnumerable<SettingNote> notes) =>
        [.. notes.Where(static note => note.Problem is null).Select(static note => $"{note.Owner}: {note.Setting}")];
}
