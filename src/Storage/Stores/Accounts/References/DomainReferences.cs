using MailCluster.Shared.Text;
using MailCluster.Storage.Stores.Domains;
using MailCluster.Storage.Stores.Outbound;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Storage.Stores.Accounts.References;

/// <summary>The settings that depend on the name or on the tenant of a domain.</summary>
internal static class DomainReferences
{
    /// <summary>The domain's pools may be the old tenant's own addresses.</summary>
    public static readonly AddressUse Pools = OfDomain(
        $"SELECT value FROM domain_setting WHERE domain = $1 AND {SendingStore.NamesPool}",
        static change => !change.IsMove ? null
            : new("pool", "Source pools", "They are taken from the domain, which uses those of the new tenant."),
        $"DELETE FROM domain_setting WHERE domain = $1 AND {SendingStore.NamesPool}");

    /// <summary>The tenant has chosen for this name, and may have proved it. A rename ends the choice itself.</summary>
    public static readonly AddressUse Routing = OfDomain(
        $"SELECT value FROM domain_setting WHERE domain = $1 AND name = '{RoutingStore.OfTenant}'",
        static change => !change.IsMove && !change.IsRename ? null
            : new("routing", "The tenant's choice of the routing", "It ends, so choose it again if it still applies."),
        RoutingStore.ForgetTenantsChoice);

    /// <summary>A sync of the new tenant's directory would delete the aliases, as it has no entries for them.</summary>
    public static readonly AddressUse Directory = OfDomain(
        "SELECT local_part FROM account WHERE domain = $1 AND directory_key IS NOT NULL "
        + "UNION ALL SELECT local_part FROM alias WHERE domain = $1 AND from_directory = 1",
        static change => new("directory", "Users and aliases from the directory", change.Kind switch
        {
            ChangeKind.Rename => "A sync reads the old domain as the new one. Change the directory's addresses too.",
            ChangeKind.Move => "They become local, and the users have no password until you set one.",
            _ => "A sync skips their entries.",
        }),
        "UPDATE alias SET from_directory = 0 WHERE domain = $1 AND from_directory = 1");

    public static readonly AddressUse DirectoryEntries = new(FindEntriesAsync);

    public static readonly AddressUse ProviderLinks = new(FindProviderLinksAsync);

    public static readonly AddressUse Relay = new(FindRelayAsync);

    public static readonly AddressUse Keys = new(FindKeysAsync);

    public static readonly AddressUse HostSettings = new(FindHostSettingsAsync);

    public static readonly AddressUse DefaultForLogins = new(FindDefaultForLoginsAsync);

    public static readonly AddressUse Limits = new(FindLimitsAsync);

    /// <param name="find">Selects names for the domain $1.</param>
    /// <param name="kind">Returns null if the change does not concern them.</param>
    /// <param name="move">The statement that a move runs.</param>
    private static AddressUse OfDomain(string find, Func<AddressChange, ReferenceKind?> kind, string move) => new(
        async (scan, report) =>
        {
            if (scan.Change.IsOfDomain && kind(scan.Change) is { } concerned)
            {
                report.Add(concerned, await scan.TextsAsync(find, scan.Domain).ConfigureAwait(false));
            }
        },
        async scan =>
        {
            if (scan.Change.IsMove)
            {
                _ = await scan.Session.RunAsync(move, scan.Domain).ConfigureAwait(false);
            }
        });

    private static async ValueTask FindEntriesAsync(AddressScan scan, ReferenceReport report)
    {
        if (scan.Change is { Kind: ChangeKind.Remove, IsBySync: false, LocalParts: { } names })
        {
            report.Add(
                new("directory", "Directory entries", "A sync adds the address again while the directory has it."),
                await scan.TextsAsync(
                    "SELECT local_part FROM account WHERE domain = $1 AND folded = ANY ($2) "
                    + "AND directory_key IS NOT NULL UNION ALL SELECT local_part FROM alias WHERE domain = $1 "
                    + "AND folded = ANY ($2) AND from_directory = 1",
                    scan.Domain, names.Keys.ToArray()).ConfigureAwait(false));
        }
    }

    private static async ValueTask FindRelayAsync(AddressScan scan, ReferenceReport report)
    {
        var effect = scan.Change switch
        {
            { IsOfDomain: false, KeepsAlias: true } => null,
            { IsOfDomain: false } => "They get the mail for an address that no longer exists here.",
            { IsRename: true } => "They must accept the new domain. Mail that is queued for them keeps the old one.",
            { IsMove: true } => "They still get the mail for the domain's unknown recipients.",
            _ => "They get no more mail.",
        };
        if (effect is not null)
        {
            // The hosts follow two words; see RelayTarget.Stored.
            var stored = await scan.TextsAsync(
                "SELECT value FROM domain_setting WHERE domain = $1 AND name = 'relay'", scan.Domain)
                .ConfigureAwait(false);
            report.Add(new("relay", "Relay hosts", effect), stored.SelectMany(static one => one.Split(' ').Skip(2)));
        }
    }

    private static async ValueTask FindKeysAsync(AddressScan scan, ReferenceReport report)
    {
        if (scan.Change is { IsOfDomain: true, IsRename: true, KeepsAlias: false })
        {
            report.Add(
                new("dkim", "DKIM keys", "They are deleted with the old name."),
                await scan.TextsAsync("SELECT selector FROM signing_key WHERE domain = $1", scan.Change.OldName)
                    .ConfigureAwait(false));
        }
    }

    private static async ValueTask FindHostSettingsAsync(AddressScan scan, ReferenceReport report)
    {
        if (report.IsForHost && scan.Change.IsOfDomain)
        {
            var name = scan.Change.OldName;
            report.Add(
                new("host-setting", "Sending settings of the host", $"They keep the name {name}."),
                await scan.TextsAsync(
                    "SELECT name FROM tenant_sending WHERE tenant = 0 AND name = 'arcDomain' AND value IN ($1, $2) "
                    + "UNION ALL SELECT name FROM destination_sending WHERE destination = $1 UNION ALL "
                    + "SELECT 'the HELO name of the pool ' || pool FROM source_address "
                    + "WHERE '.' || lower(helo_name) LIKE $3",
                    name, DomainName.ToUnicode(name), "%." + name).ConfigureAwait(false));
        }
    }

    private static async ValueTask FindDefaultForLoginsAsync(AddressScan scan, ReferenceReport report)
    {
        if (report.IsForHost && scan.Change is { IsOfDomain: true, IsRename: false })
        {
            var effect = scan.Change.IsMove
                ? "The users of the new tenant can log in without the domain."
                : "The host has no default domain afterwards.";
            report.Add(
                new("default-domain", "Default domain for logins", effect),
                await scan.TextsAsync(
                    "SELECT d.name FROM default_login_domain l JOIN domain d ON d.id = l.domain WHERE l.domain = $1",
                    scan.Domain).ConfigureAwait(false));
        }
    }

    /// <summary>Compares what is inherited from the old and the new tenant, or the old and the new domain.</summary>
    private static async ValueTask FindLimitsAsync(AddressScan scan, ReferenceReport report)
    {
        if (scan.Change is not ({ IsMove: true } or { IsRename: true, IsOfDomain: false, IsOfGroup: false }))
        {
            return;
        }

        var (table, before, after) = scan.Change.IsMove ? ("tenant", scan.Tenant, scan.Change.NewTenant.Value)
            : ("domain", scan.Domain,
                (await scan.Session.FindDomainAsync(scan.Change.NewName).ConfigureAwait(false))?.Id.Value ?? 0);
        var own = scan.Change.IsMove ? "0, 0" : "own_storage_octets, own_retention_days";
        var quota = scan.Change.IsMove ? $"coalesce(storage_octets, {PlanSql.TenantQuota})" : "storage_octets";
        var levels = await scan.Session.ListAsync(
            $"SELECT {quota}, CAST(retention_days AS bigint), {own} FROM {table} t WHERE id IN ($1, $2)",
            static row => (Storage: (row.NumberOrNull(0), row.NumberOrNull(2)),
                Retention: (row.NumberOrNull(1), row.NumberOrNull(3))), before, after)
            .ConfigureAwait(false);
        if (levels is [var one, var other])
        {
            ReferenceKind kind = new("limit", "Inherited limits", $"The new {table} has other values. Compare them.");
            report.Add(kind, one.Storage == other.Storage ? [] : ["storage quota"]);
            report.Add(kind, one.Retention == other.Retention ? [] : ["retention"]);
        }
    }

    private static async ValueTask FindProviderLinksAsync(AddressScan scan, ReferenceReport report)
    {
        if (scan.Change.IsMove)
        {
            report.Add(
                new("sso", "Users of the login provider", "They are unlinked from it, and may need a password."),
                await scan.TextsAsync(
                    "SELECT local_part || '@' || $2 FROM account WHERE domain = $1 "
                    + "AND (provider_subject IS NOT NULL OR external_id IS NOT NULL)", scan.Domain,
                    scan.Change.Domain.Name).ConfigureAwait(false));
        }
    }
}
