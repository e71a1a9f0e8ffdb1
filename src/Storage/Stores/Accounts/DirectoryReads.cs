using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sending;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores.Domains;
using MailCluster.Storage.Stores.Outbound;
using MailCluster.Storage.Stores.Sharing;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Storage.Stores.Accounts;

internal readonly record struct AliasTargetRow(
    (long Domain, string LocalPart, string DomainName, long? Group) Alias, string? Target);

/// <summary>Queries of tenants, domains, accounts and aliases. Names may be given in any case.</summary>
internal static class DirectoryReads
{
    private const string IdOfDomain = "(SELECT id FROM domain WHERE folded = $1)";

    private static readonly SqlQuery<DomainRecord> Domains = SqlQuery.Select("FROM domain", DeclareDomain);
    private static readonly SqlQuery<DomainRecord> DomainByName = Domains.Append("WHERE folded = $1");

    private static readonly CredentialQuery<AccountRecord> Accounts = CredentialQuery.Select<AccountRecord>(
        "FROM domain d JOIN account a ON a.domain = d.id JOIN tenant t ON t.id = a.tenant WHERE d.folded = $1",
        static fields => new AccountFields(fields).Read);

    private static readonly CredentialQuery<AccountRecord> AccountById = Accounts.Append("AND a.id = $2");
    private static readonly CredentialQuery<AccountRecord> AccountByName = Accounts.Append("AND a.folded = $2");
    private static readonly SqlQuery<AliasTargetRow> AliasByName = Aliases("l.folded = $2");
    private static readonly SqlQuery<AliasTargetRow> AliasPage = Aliases("l.folded > $2 ORDER BY l.folded LIMIT $3");

    public static SqlQuery<DomainRecord> FindDomains { get; } = Domains.Append("WHERE folded = ANY ($1)");

    // The subquery makes a generic plan seek by both columns of the index, even if it is made while tables are small.
    public static CredentialQuery<AccountRecord> FindAccount { get; } =
        AccountByName.Append($"AND a.domain = {IdOfDomain}");

    public static SqlQuery<AliasTargetRow> FindAlias { get; } = Aliases($"l.folded = $2 AND l.domain = {IdOfDomain}");

    public static ValueTask<TenantRecord?> FindTenantAsync(this ISqlSession session, TenantId tenant) =>
        session.FindAsync(
            "SELECT name FROM tenant WHERE id = $1", row => new TenantRecord(tenant, row.Text(0)), tenant.Value);

    public static ValueTask<DomainRecord?> FindDomainAsync(this ISqlSession session, string domain) =>
        session.FindAsync(DomainByName, Folded.Domain(domain));

    public static ValueTask<ImmutableArray<DomainRecord>> ListDomainsAsync(
        this ISqlSession session, string after, int limit) =>
        session.ListAsync(Domains.Append("WHERE folded > $1 ORDER BY folded LIMIT $2"), Folded.Domain(after), limit);

    public static ValueTask<DomainRecord?> FindHostDomainAsync(this ISqlSession session) =>
        session.FindAsync(
            Domains.Append("""
                WHERE folded = coalesce(
                    (SELECT min(h.folded) FROM domain h WHERE h.was_claimed = 0), (SELECT min(c.folded) FROM domain c))
                """));

    /// <summary>Lists the domains of one tenant.</summary>
    public static ValueTask<ImmutableArray<DomainRecord>> ListDomainsAsync(
        this ISqlSession session, TenantId tenant, string after, int limit) =>
        session.ListAsync(
            Domains.Append("WHERE tenant = $1 AND folded > $2 ORDER BY folded LIMIT $3"), tenant.Value,
            Folded.Domain(after), limit);

    /// <summary>Returns null if the account does not exist or was removed.</summary>
    public static async ValueTask<AccountRecord?> FindAccountAsync(this ISqlSession session, AccountId id) =>
        await session.FindAsync(
            "SELECT d.folded FROM account a JOIN domain d ON d.id = a.domain WHERE a.id = $1",
            static row => row.Text(0), id.Value).ConfigureAwait(false) is { } domain
            ? await session.FindAsync(AccountById.With(session.Secrets), domain, id.Value).ConfigureAwait(false)
            : null;

    public static ValueTask<AccountRecord?> FindAccountAsync(
        this ISqlSession session, string localPart, string domain) =>
        session.FindAsync(AccountByName.With(session.Secrets), Folded.Domain(domain), Folded.LocalPart(localPart));

    public static ValueTask<ImmutableArray<AccountRecord>> ListAccountsAsync(
        this ISqlSession session, string domain, string after, int limit) =>
        session.ListAsync(
            Accounts.Append("AND a.folded > $2 ORDER BY a.folded LIMIT $3").With(session.Secrets),
            Folded.Domain(domain), Folded.LocalPart(after), limit);

    public static async ValueTask<AliasRecord?> FindAliasAsync(
        this ISqlSession session, string localPart, string domain) =>
        await AliasesAsync(session, AliasByName, Folded.Domain(domain), Folded.LocalPart(localPart))
            .ConfigureAwait(false) is [var found] ? found : null;

    public static ValueTask<ImmutableArray<AliasRecord>> ListAliasesAsync(
        this ISqlSession session, string domain, string after, int limit) =>
        AliasesAsync(session, AliasPage, Folded.Domain(domain), Folded.LocalPart(after), limit);

    /// <summary>
    /// Returns those of the case-folded local parts that a user or an alias in the domain already has.
    /// </summary>
    public static async ValueTask<HashSet<string>> TakenNamesAsync(
        this ISqlSession session, DomainId domain, string[] folded) =>
    [
        .. await session.ListAsync(
            "SELECT folded FROM account WHERE domain = $1 AND folded = ANY ($2) "
            + "UNION ALL SELECT folded FROM alias WHERE domain = $1 AND folded = ANY ($2)",
            static row => row.Text(0), domain.Value, folded).ConfigureAwait(false),
    ];

    public static async ValueTask<bool> IsNameInUseAsync(this ISqlSession session, DomainId domain, string localPart) =>
        (await session.TakenNamesAsync(domain, [Folded.LocalPart(localPart)]).ConfigureAwait(false)).Count > 0;

    /// <summary>Returns how many more users the tenant may have.</summary>
    public static async ValueTask<long> UsersLeftAsync(this ISqlSession session, TenantId tenant) =>
        await session.NumberAsync(TenantSql.UsersLeft, tenant.Value).ConfigureAwait(false) ?? long.MaxValue;

    /// <summary>Collects the rows of each alias, and reads the members of those that are groups.</summary>
    public static async ValueTask<ImmutableArray<AliasRecord>> AliasesOfAsync(
        ISqlSession session, ImmutableArray<AliasTargetRow> rows)
    {
        var aliases = ImmutableArray.CreateBuilder<AliasRecord>();
        foreach (var targets in rows.GroupBy(static row => row.Alias, static row => row.Target))
        {
            var (domain, localPart, name, group) = targets.Key;
            var alias = new AliasRecord(new DomainId(domain), localPart, name, [.. targets.OfType<string>()]);
            aliases.Add(
                group is { } id ? await GroupSql.WithGroupAsync(session, alias, id).ConfigureAwait(false) : alias);
        }

        return aliases.DrainToImmutable();
    }

    private static async ValueTask<ImmutableArray<AliasRecord>> AliasesAsync(
        ISqlSession session, SqlQuery<AliasTargetRow> query, params object[] values) =>
        await AliasesOfAsync(session, await session.ListAsync(query, values).ConfigureAwait(false))
            .ConfigureAwait(false);

    private static Func<ISqlRow, DomainRecord> DeclareDomain(SqlFields fields)
    {
        var id = fields.Number("id");
        var tenant = fields.Number("tenant");
        var name = fields.Text("name");
        var isTenantSuspended = fields.Flag(OfTenant("CAST(t.is_suspended AS bigint)"));
        var relay = fields.TextOrNull(Setting("relay"));
        var trustedServers = fields.TextOrNull(Setting(DomainSettingStore.RelayTrust));
        var door = fields.TextOrNull(
            "(SELECT o.settings FROM domain_door l JOIN door o ON o.id = l.door WHERE l.domain = domain.id)");
        var pools = fields.TextOrNull(Settings(SendingStore.NamesPool));
        var tenantLock = fields.NumberOrNull(OfTenant(HostLockSql.OfTenant));
        var routing = fields.Number("routing");
        var routingLines = fields.TextOrNull(Settings(RoutingStore.NamesRouting));
        var lastMx = fields.NumberOrNull(
            "(SELECT m.location FROM domain_mx m WHERE m.domain = domain.id AND m.name = domain.name)");
        return row => RoutingStore.WithRouting(Read(row), (DomainRouting)routing(row), routingLines(row));

        DomainRecord Read(ISqlRow row) => new(new DomainId(id(row)), new TenantId(tenant(row)), name(row))
        {
            IsTenantSuspended = isTenantSuspended(row),
            Relay = relay(row),
            TrustedServers = trustedServers(row),
            Door = door(row),
            Pools = pools(row),
            TenantLock = (HostLock)(tenantLock(row) ?? 0),
            LastMx = (MxLocation)(lastMx(row) ?? 0),
        };

        static string OfTenant(string value) => $"(SELECT {value} FROM tenant t WHERE t.id = domain.tenant)";

        static string Setting(string key) =>
            $"(SELECT s.value FROM domain_setting s WHERE s.domain = domain.id AND s.name = '{key}')";

        static string Settings(string names) => ProfileStore.Lines(
            $"SELECT s.name, s.value FROM domain_setting s WHERE s.domain = domain.id AND s.{names}");
    }

    /// <summary>Selects one row per target of each alias l that meets the condition.</summary>
    private static SqlQuery<AliasTargetRow> Aliases(string condition) => SqlQuery.Select<AliasTargetRow>(
        $"""
        FROM (SELECT l.domain, l.folded, l.local_part, d.name,
            (SELECT a.user_group FROM group_address a WHERE a.domain = l.domain AND a.folded = l.folded) AS user_group
            FROM domain d JOIN alias l ON l.domain = d.id WHERE d.folded = $1 AND {condition}) l
        LEFT JOIN alias_target t ON t.domain = l.domain AND t.folded = l.folded ORDER BY l.folded, t.position
        """,
        static fields =>
        {
            var domain = fields.Number("l.domain");
            var localPart = fields.Text("l.local_part");
            var domainName = fields.Text("l.name");
            var target = fields.TextOrNull("t.target");
            var group = fields.NumberOrNull("l.user_group");
            return row => new((domain(row), localPart(row), domainName(row), group(row)), target(row));
        });
}
