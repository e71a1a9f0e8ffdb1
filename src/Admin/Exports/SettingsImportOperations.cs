using MailCluster.Actors.Cluster;
using MailCluster.Actors.Outbound.Reports;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Lifecycle;
using MailCluster.Admin.Operations;
using MailCluster.Admin.SingleSignOn;
using MailCluster.Admin.Switches;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Declarations;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Transfers;

namespace MailCluster.Admin.Exports;

/// <summary>Applies one part of an export's settings to a tenant whose users have been imported.</summary>
internal sealed class SettingsImportOperations(
    CallerDirectory lookup, SettingsStore store, SecretProtector secrets, AutoResponder responder,
    ClusterUpgrade upgrade)
{
    /// <summary>No part that <see cref="SettingsExport"/> writes has more.</summary>
    private const int RowsMax = 3000;

    public async Task<Outcome<SettingsImportView>> ImportAsync(
        Caller caller, string name, SettingsImport import, CancellationToken cancellationToken)
    {
        if (((import.Trust ? RequireTrust(caller) : caller.Require(Permission.ChangeTenant)) ?? Check(import)
            ?? RequireUpgrade(upgrade, RowsOf(import))
            ?? ImportedIds.RequireUpgrade(upgrade, import.Entries)) is { } refusal)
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
        responder.Changed();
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

    /// <summary>Returns null if all nodes would apply the values of these rows.</summary>
    public static Refusal? RequireUpgrade(ClusterUpgrade cluster, List<SavedRow> rows) =>
        !cluster.IsPast07 && rows.SelectMany(static row => row).Any(
            static column => column.Key is "host_switches_off" or "own_storage_octets" or "own_retention_days"
                or "domains_max" || column is ("total_octets" or "users_max", "-1"))
            ? Refusal.Upgrading(
                "Older nodes would ignore the host's switches and the tenant's own limits. Upgrade all nodes.")
            : ProviderRules.RequireUpgrade(cluster, rows)
                ?? (rows.Exists(static row => row.ContainsKey("message"))
                    ? LockOperations.RequireUpgrade(cluster) : null)
                ?? SwitchOperations.RequireUpgrade(cluster, SwitchedOffBy(rows));

    private static List<SavedRow> RowsOf(SettingsImport import) =>
        [.. import.Entries.SelectMany(static entry => entry.Tables.Values).SelectMany(static rows => rows)];

    private static UserSwitches SwitchedOffBy(IEnumerable<SavedRow> rows) => rows
        .Aggregate(UserSwitches.None, static (all, row) =>
            Enum.TryParse<UserSwitches>(row.GetValueOrDefault("switches_off"), out var off) ? all | off : all);
}
