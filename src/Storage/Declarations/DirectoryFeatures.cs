using System.Globalization;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Sending;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores.Accounts.References;
using MailCluster.Storage.Stores.Domains;
using MailCluster.Storage.Stores.Outbound.Dkim;
using MailCluster.Storage.Stores.Terms;
using static MailCluster.Storage.Declarations.DeclaredColumn;
using static MailCluster.Storage.Declarations.DeclaredTable;

namespace MailCluster.Storage.Declarations;

/// <summary>Declares tenants, domains, users and aliases, with their limits and keys.</summary>
internal static class DirectoryFeatures
{
    private const Party AllButHost = Party.Tenant | Party.Directory | Party.Provider | Party.Unrecorded;

    private const string Users = "users.csv";
    private const string Aliases = "aliases.csv";

    public static readonly Feature[] All =
    [
        new(
            "users and domains",
            new DeclaredTable("tenant", OwnerKind.Tenant, "id", null).InFiles(Users, "name folded"),
            new DeclaredTable("domain", OwnerKind.Domain, "id", null).InFiles(Users, "tenant name folded owned_since"),
            OfUser("account", null, owner: "id").InFiles(
                Users,
                "tenant domain local_part folded suspended removed removed_from removed_forwarding restored_from"))
        {
            Conversion = Conversions.Suspension,
            References = [TenantReferences.LeftBehind],
        },
        new(
            "aliases and forwarding",
            OfDomain("alias_target", "folded").InFiles(Aliases, "folded position target") with { IsAddress = true },
            OfDomain("alias", "folded").InFiles(Aliases, "folded local_part") with { IsAddress = true })
        {
            Conversion = Conversions.Forwarding,
            References = [AliasReferences.Targets, AliasReferences.OfOtherTenants],
        },
        new(
            "terms set by the host",
            OwnRow(
                OwnerKind.Tenant, Authority.Host, Flag("is_suspended").Or(0),
                Number("total_octets", -1, MailboxLimits.StorageOctetsMax).OrNull(), Number("users_max", -1).OrNull(),
                Number("dmarc", 0, 2).Or(1), Flag("search_index").Or(1)),
            OwnRow(OwnerKind.Domain, Authority.Host, Flag("was_claimed").Or(0)),
            OwnRow(
                OwnerKind.User, Authority.Host,
                Flag("suspended_by_host").Or(0) with { Formerly = "CAST(suspended AS integer)" })
                with { Where = "id = $1 AND suspended" })
        {
            Conversion = Conversions.OfMailbox,
        },
        new(
            "parties of a suspension",
            OwnRow(OwnerKind.User, Authority.Tenant, Number("suspended_by", 0, (long)AllButHost).Or(0))
                with { Where = "id = $1 AND suspended" })
        {
            Conversion = Conversions.OfMailbox,
        },
        new(
            "name",
            OwnRow(OwnerKind.User, Authority.Tenant, Text("display_name").OrNull(), Text("folded_name").OrNull())
                with { IsIndivisible = true, Import = ImportScope.AnyOwner })
        {
            Conversion = Conversions.OfMailbox,
        },
        new(
            "language",
            OwnRow(OwnerKind.Tenant, Authority.Tenant, Text("language").OrNull()),
            OwnRow(
                OwnerKind.User, Authority.Tenant, Text("language").OrNull(), Text("browser_language").OrNull().Usage()))
        {
            Conversion = Conversions.OfMailbox,
        },
        new("quota and retention", Limits(OwnerKind.Tenant), Limits(OwnerKind.Domain), Limits(OwnerKind.User))
        {
            Conversion = Conversions.OfMailbox,
            References = [DomainReferences.Limits],
        },
        new("plan", Plan(OwnerKind.Tenant), Plan(OwnerKind.User)) { Conversion = Conversions.OfMailbox },
        new("domain limit", OwnRow(OwnerKind.Tenant, Authority.Host, Number("domains_max", -1).OrNull())),
        new("storage warning", OfTenant("storage_warning").Transient("it only prevents a second warning")),
        new("the tenant's own quota", OwnQuota(OwnerKind.Domain), OwnQuota(OwnerKind.User))
        {
            Conversion = Conversions.OfMailbox,
        },
        new("the tenant's own retention", OwnRetention(OwnerKind.Domain), OwnRetention(OwnerKind.User))
        {
            Conversion = Conversions.OfMailbox,
        },

        // A proof that the tenant chose could be one that the domain's real owner has published.
        new(
            "domain claims",
            OfTenant("domain_claim").Copied(
                Authority.Trusted,
                [
                    Text("ascii_name").Key(), Text("name"), Text("proof"), Time("created"),
                    .. NotCopied("next_check", "only the host that took the order looks for the proof"),
                ])
                with { RowsMax = DomainClaimStore.PerTenantMax }),

        // The rows are the choices for DKIM, MTA-STS and the routing, the relay hosts and the source pools.
        new(
            "domain settings",
            OfDomain("domain_setting", "name").Copied(
                DomainSettingRules.AuthorityOf,
                Text("name").Key(), Text("value", 65_536), Time("due").OrNull().Usage()) with
            {
                FindObstacle = DomainSettingRules.FindObstacleAsync,
                IsOfServer = static row => row["name"] is "relay" or DomainSettingStore.RelayTrust,
            })
        {
            References = [DomainReferences.Relay, DomainReferences.Pools, DomainReferences.Routing],
        },
        new(
            "DKIM keys",
            OfDomain("signing_key", "selector").Copied(
                Authority.Trusted, Text("selector").Key(), Text("algorithm"), Encrypted(SecretColumns.DkimKey),
                Time("made"), Flag("is_active"), Time("activated").OrNull())
                with { IsByName = true, RowsMax = SigningKeyStore.KeysPerDomain })
        {
            References = [DomainReferences.Keys],
        },
        new(
            "DNS publishing",
            OfDomain("dns_publishing", "part").Transient("it holds only for this host's name server")
                with { IsByName = true }),
        new("the host's lock", HostLock(OfTenant("tenant_lock")), HostLock(OfUser("user_lock", "mailbox")))
        {
            Conversion = Conversions.OfMailbox,
        },
        new(
            "throttles",
            OfTenant("tenant_throttle").Transient("it ends by itself"),
            OfUser("user_throttle", "client").Transient("it ends by itself"),
            OfUser("user_download", "mailbox").Transient("it counts only the present day"))
        {
            Conversion = Conversions.OfMailbox,
        },
        new("termination", OfTenant("termination").Transient("a copy of a terminated tenant is only suspended")),
        new("import ledger", OfTenant("import_ledger").Transient("it records the imports on this server")),
        new("routing", OwnRow(OwnerKind.Domain, Authority.Trusted, LocalRouting())),
        new(
            "check for lost addresses",
            OwnRow(OwnerKind.Domain, Authority.Host, NotCopied("address_marks", "it marks work for this host"))),
        new("MX check", OfDomain("domain_mx", "name").Transient("it is looked up again")),
        new(
            "domain setup",
            OwnRow(OwnerKind.Domain, Authority.Host, NotCopied("in_setup setup_facts", "each host has its own setup"))),
        new(
            "TLS certificates",
            OfDomain("certificate", "subject").LeftOut("each server orders its own from its CA"),
            OfDomain("certificate_key", "subject").Transient("it belongs to a certificate")),
        new(
            "LDAP directory",
            OfTenant("tenant_directory").Copied(
                Authority.Trusted,
                [
                    Text("settings", 1 << 20), Encrypted(SecretColumns.DirectoryPassword).OrNull(),
                    Encrypted(SecretColumns.DirectoryClientKey).OrNull(), Time("next_sync").OrNull().Usage(),
                    .. NotCopied("claim claimed_until last_success report problem", "the next sync sets it"),
                ]),
            OfDomain("alias", null).Fills(
                Authority.Trusted, Text("folded").Key(), Flag("from_directory").Or(0), Flag("from_group").Or(0)),
            OwnRow(
                OwnerKind.User, Authority.Trusted, Text("directory_key", 4096).OrNull(),
                Flag("directory_suspended").Or(0), Flag("directory_no_login").Or(0)))
        {
            Conversion = Conversion.Unaffected("only a sync converts an account of the directory"),
            References = [DomainReferences.Directory, DomainReferences.DirectoryEntries],
        },
    ];

    /// <summary>Only local is a choice. A domain without a routing is read as auto, which is not copied.</summary>
    private static DeclaredColumn LocalRouting() =>
        Number("routing", (long)DomainRouting.Auto, (long)DomainRouting.Local).Or((long)DomainRouting.Auto)
            with { ReadAs = $"nullif(routing, {DomainRouting.Unset:D})" };

    /// <summary>A plan can raise limits. It belongs to the host, so another server may lack it.</summary>
    private static DeclaredTable Plan(OwnerKind owner) => OwnRow(owner, Authority.Trusted, Text("plan").OrNull()) with
    {
        FindObstacle = static async (session, row) =>
            await PlanStore.HoldAsync(session, row.GetValueOrDefault("plan")).ConfigureAwait(false) ? null
            : $"this server has no plan {row["plan"]}, so its limits do not apply; add the plan and assign it",
    };

    /// <summary>users.csv has the host's quota, which a tenant's import stores as the tenant's.</summary>
    private static DeclaredTable OwnQuota(OwnerKind owner) => OwnRow(
        owner, Authority.Tenant,
        Number("own_storage_octets", MailboxLimits.None, MailboxLimits.StorageOctetsMax).OrNull()) with
    {
        IsPlaceholder = static (present, saved) => QuotaIn(present, "own_storage_octets") is var quota
            && quota == QuotaIn(saved, "storage_octets") && QuotaIn(saved, "own_storage_octets") < quota,
    };

    private static DeclaredTable HostLock(DeclaredTable table) =>
        table.Copied(Authority.Host, Text("message", HostLockStore.MessageLengthMax), Time("lifted").OrNull())
            with { NotRestoredBecause = "the host may have lifted it since", IsRestoredWithTenant = true };

    private static long? QuotaIn(SavedRow row, string column)
    {
        if (!long.TryParse(row.GetValueOrDefault(column), CultureInfo.InvariantCulture, out var octets))
        {
            return null;
        }

        return octets < 0 ? long.MaxValue : octets;
    }

    /// <summary>
    /// A domain's time must not come without the host's exemptions, which need trust. A user's may be an exemption.
    /// </summary>
    private static DeclaredTable OwnRetention(OwnerKind owner) => OwnRow(
        owner, owner == OwnerKind.User ? Authority.Tenant : Authority.Trusted,
        [
            Number("own_retention_days", MailboxLimits.None, MailboxLimits.RetentionDaysMax).OrNull(),
            .. NotCopied("kept_days host_days", "in a copy, a kept time counts as the host's exception"),
        ]);

    /// <summary>A limit can exceed the inherited one, and a retention time deletes mail.</summary>
    private static DeclaredTable Limits(OwnerKind owner) => OwnRow(
        owner, Authority.Trusted, Number("storage_octets", MailboxLimits.None, MailboxLimits.StorageOctetsMax).OrNull(),
        Number("warning_percent", MailboxLimits.None, 100).OrNull(),
        Number("retention_days", MailboxLimits.None, MailboxLimits.RetentionDaysMax).OrNull());
}
