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
        if (tenant is null && !(import.DryRun && caller.IsHost))
        {
            return Refusal.NotFound("tenant", name);
        }

        var target = new ImportTarget(
            tenant?.Id ?? new(SettingsOwner.Absent), tenant?.Name ?? name, import.Domains,
            import.Export is null ? ImportedExport.Unnamed : new(import.Export, import.WithRights, import.Moving));
        var authority = import.Trust ? Authority.Trusted : caller.IsHost ? Authority.Host : Authority.Tenant;
        using var audit = caller.Audit("settings.import", target.Id, target.Name).Set("trust", null, import.Trust)
            .Set("withRights", false, target.Export.WithRights);
        var notes = await store.ImportAsync(
            target, import.Entries, new(authority, import.DryRun, secrets, SettingChecks.FindProblem),
            all => audit.Set(
                "settings", null,
                all.Where(static note => note.Problem is null).Select(static note => $"{note.Owner}: {note.Setting}")
                    .ToArray()),
            cancellationToken);
        return new SettingsImportView(notes);
    }

    /// <summary>The command line checks all parts with this before it imports anything.</summary>
    public static Refusal? Check(SettingsImport import) =>
        !import.Entries.All(static entry => entry?.Tables?.IsWellFormed() == true
            && (entry.Domain is null ? entry.User is null : MailAddressText.DomainFault(entry.Domain) is null)
            && (entry.User is null || MailAddressText.LocalPartFault(entry.User) is null))
            ? Refusal.Invalid("The request", "An entry has a null, or an invalid domain or user.")
        : import.Entries.Count > SettingsExport.EntriesPerPart || import.Entries.Sum(static each => each.Rows) > RowsMax
            ? Refusal.Invalid(
                "The request", $"A part may have {SettingsExport.EntriesPerPart} entries with {RowsMax} rows in all.")
        : import.Domains.Any(static domain => MailAddressText.DomainFault(domain) is not null)
            ? Refusal.Invalid("The request", "One of its domains is not valid.")
        : ExportFields.Check(import.Export);

    /// <summary>A trusted import can add administrators, tokens and a login provider, which outlast a token.</summary>
    public static Refusal? RequireTrust(Caller caller) => caller.Require(Permission.ChangeHost)
        ?? caller.RequireLasting("import with --trust");
}
