using System.Collections.Immutable;

namespace MailCluster.Storage.Stores.Terms;

/// <summary>A tenant or a mailbox that uses more than its limit.</summary>
/// <param name="IsCutOff">This row only says that the search has stopped here.</param>
internal sealed record Excess(string Name, long Used, long Limit, bool IsCutOff);

/// <summary>One kind of limit, with the rows that it applies to.</summary>
/// <param name="CheckedMax">The search stops after this many rows, because a request waits for it.</param>
internal sealed record ExcessKind(string Name, string Used, string Limit, string From, long CheckedMax)
{
    public static readonly ExcessKind Users = OfTenants(PlanSql.Users, PlanSql.UsersMax);
    public static readonly ExcessKind Domains = OfTenants(PlanSql.Domains, PlanSql.DomainsMax);
    public static readonly ExcessKind Storage = OfTenants(PlanSql.Octets, PlanSql.TotalOctets);

    /// <summary>The host's quota, in the order of <see cref="Shared.Mailboxes.PartyLimit.OfHost"/>.</summary>
    public static readonly ExcessKind Quota = new(
        "a.local_part || '@' || d.name",
        "(SELECT CAST(sum(f.octets) AS bigint) FROM folder f WHERE f.mailbox = a.id) "
            + "+ (SELECT m.collection_octets FROM mailbox m WHERE m.id = a.id)",
        $"coalesce(a.storage_octets, {PlanSql.UserQuota}, d.storage_octets, t.storage_octets, {PlanSql.TenantQuota})",
        "tenant t JOIN account a ON a.tenant = t.id JOIN domain d ON d.id = a.domain", 50_000);

    private static ExcessKind OfTenants(string used, string limit) => new("t.name", used, limit, "tenant t", 100_000);
}

/// <summary>Finds what exceeds its limits after a downgrade. It only reads, and so holds no lock.</summary>
internal sealed class ExcessSearch(ISqlEngine engine)
{
    public const string OfTenant = "t.id";
    public const string OfUser = "a.id";
    public const string OfTenantPlan = "t.plan";
    public const string OfUserPlan = "a.plan";

    /// <param name="column">One of the constants of this class, which must have the value of the key.</param>
    public ValueTask<ImmutableArray<Excess>> FindAsync(
        ExcessKind kind, string column, object key, int limit, CancellationToken cancellationToken) => engine.ReadAsync(
        session => session.ListAsync(
            "SELECT name, used, allowed, place FROM (SELECT c.*, row_number() OVER () AS place FROM "
            + $"(SELECT {kind.Name} AS name, {kind.Used} AS used, {kind.Limit} AS allowed FROM {kind.From} "
            + $"WHERE {column} = $1 LIMIT $2) c) n WHERE (used > allowed AND allowed >= 0) OR place = $2 LIMIT $3",
            row => new Excess(
                row.Text(0), row.NumberOrNull(1) ?? 0, row.NumberOrNull(2) ?? 0, row.Number(3) > kind.CheckedMax),
            key, kind.CheckedMax + 1, (long)limit),
        cancellationToken);
}
