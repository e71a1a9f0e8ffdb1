using System.Collections.Immutable;
using MailCluster.Shared;
using MailCluster.Shared.Scim;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Storage.Stores.Access.SingleSignOn;

/// <summary>Selects the users or the groups of a tenant.</summary>
/// <param name="Terms">All must hold. The SQL has "?" in place of the value, and is never a client's text.</param>
internal sealed record ScimSelection(TenantId Tenant, params (string Sql, object Value)[] Terms)
{
    public string Condition => "x.tenant = $1" + string.Concat(Terms.Select(static (term, index) =>
        " AND " + term.Sql.Replace("?", FormattableString.Invariant($"${index + 2}"), StringComparison.Ordinal)));

    public object[] Values => [Tenant.Value, .. Terms.Select(static term => term.Value)];

    public static ScimSelection ById(TenantId tenant, long id) => new(tenant, ($"{ScimStore.Id} = ?", id));

    /// <summary>Selects the account that has an address, unless the provider has released that name.</summary>
    public static ScimSelection UserByAddress(TenantId tenant, long row) =>
        new(tenant, ("x.id = ? AND x.name_released = 0", row));

    /// <summary>No row has the number 0.</summary>
    public static ScimSelection ByRow(TenantId tenant, long row) => new(tenant, ("x.id = ?", row));

    public static ScimSelection ByExternalId(TenantId tenant, string id) => new(tenant, ("x.external_id = ?", id));

    public static ScimSelection UserByName(TenantId tenant, string name) =>
        new(tenant, ("x.folded_name = ?", Folded.Person(name) ?? ""));

    public static ScimSelection UserByState(TenantId tenant, bool isActive) =>
        new(tenant, ($"CAST({SuspensionStore.ByProvider} AS integer) {(isActive ? "=" : "<>")} ?", 0L));

    public static ScimSelection GroupByName(TenantId tenant, string name) =>
        new(tenant, ("x.folded = ?", Folded.Person(name) ?? ""));

    /// <summary>Removed users and shared mailboxes are not shown as members.</summary>
    public static ScimSelection GroupByMember(TenantId tenant, long user) => new(
        tenant,
        ("x.id IN (SELECT m.user_group FROM account a JOIN group_member m ON m.account = a.id "
            + "WHERE coalesce(a.permanent_id, a.id) = ? AND a.tenant = $1 AND a.is_shared = 0)", user));

    /// <summary>
    /// To keep the prepared statements few, the terms are sorted, and two values for one column select nothing.
    /// </summary>
    public ScimSelection And(ScimSelection other) =>
        other.Terms.Except(Terms).Any(added => added.Sql.EndsWith('?') && Terms.Any(term => term.Sql == added.Sql))
            ? ByRow(Tenant, 0)
            : new(Tenant, [.. Terms.Union(other.Terms).OrderBy(static term => term.Sql, StringComparer.Ordinal)]);
}

/// <param name="Address">Null for a user who was removed, or has become a shared mailbox.</param>
internal sealed record ScimMember(long Id, AccountId Account, string? Address);

/// <summary>Reads users and groups as SCIM shows them.</summary>
internal sealed class ScimStore(ISqlEngine engine)
{
    /// <summary>The permanent id of the user or group "x".</summary>
    public const string Id = "coalesce(x.permanent_id, x.id)";

    /// <summary>A shared mailbox is no person. A removed user has no domain.</summary>
    private const string Users = "FROM account x JOIN domain d ON d.id = x.domain WHERE x.is_shared = 0 AND ";

    private const string UserColumns =
        $"{Id}, x.local_part || '@' || d.name, CASE WHEN {SuspensionStore.ByProvider} THEN 1 ELSE 0 END, "
        + "x.external_id, x.display_name, x.given_name, x.family_name, x.id, CAST(x.suspended AS integer), "
        + "x.name_released";

    private const string Groups = "FROM user_group x WHERE ";

    public static ValueTask<ScimUser?> FindUserAsync(ISqlSession session, ScimSelection selection) =>
        session.FindAsync($"SELECT {UserColumns} {Users}{selection.Condition} LIMIT 1", ReadUser, selection.Values);

    public ValueTask<(long Total, ImmutableArray<ScimUser> Page)> ListUsersAsync(
        ScimSelection selection, long skipped, int limit, CancellationToken cancellationToken) =>
        ListAsync(UserColumns, Users, selection, (skipped, limit), ReadUser, cancellationToken);

    /// <summary>The groups come without their members.</summary>
    public ValueTask<(long Total, ImmutableArray<ScimGroup> Page)> ListGroupsAsync(
        ScimSelection selection, long skipped, int limit, CancellationToken cancellationToken) => ListAsync(
        $"{Id}, x.name, x.external_id, x.id", Groups, selection, (skipped, limit),
        static row => new ScimGroup(row.Number(0), row.Text(1), row.TextOrNull(2)) { Row = row.Number(3) },
        cancellationToken);

    /// <summary>Finds the ids that the tenant has, or has had. Removed users have the negated tenant.</summary>
    public ValueTask<ImmutableArray<ScimMember>> FindMembersAsync(
        TenantId tenant, long[] ids, CancellationToken cancellationToken) => ids is [] ? new([]) : engine.ReadAsync(
        session => session.ListAsync(
            $"SELECT {Id}, x.id, (SELECT x.local_part || '@' || d.name FROM domain d WHERE d.id = x.domain "
            + $"AND x.is_shared = 0) FROM account x WHERE {Id} = ANY ($2) AND x.tenant IN ($1, 0 - $1) "
            + "UNION ALL SELECT person, 0, NULL FROM former_user WHERE tenant = $1 AND person = ANY ($2)",
            static row => new ScimMember(row.Number(0), new(row.Number(1)), row.TextOrNull(2)), tenant.Value, ids),
        cancellationToken);

    /// <summary>Lists the permanent ids of a group's members that are users.</summary>
    public ValueTask<ImmutableArray<long>> ListMembersAsync(
        TenantId tenant, long group, bool withRemoved, CancellationToken cancellationToken) => engine.ReadAsync(
        session => session.NumbersAsync(
            $"SELECT {Id} FROM group_member m CROSS JOIN account x WHERE m.user_group = $2 AND x.id = m.account "
            + $"AND x.is_shared = 0 AND {(withRemoved ? "abs(x.tenant)" : "x.tenant + 0")} = $1", tenant.Value, group),
        cancellationToken);

    private static ScimUser ReadUser(ISqlRow row) => new(row.Number(0), row.Text(1), row.Number(2) == 0)
    {
        ExternalId = row.TextOrNull(3),
        DisplayName = row.TextOrNull(4),
        GivenName = row.TextOrNull(5),
        FamilyName = row.TextOrNull(6),
        Account = new(row.Number(7)),
        IsSuspended = row.Number(8) != 0,
        IsNameReleased = row.Number(9) != 0,
    };

    private ValueTask<(long Total, ImmutableArray<T> Page)> ListAsync<T>(
        string columns, string rows, ScimSelection selection, (long Skipped, int Limit) page, Func<ISqlRow, T> read,
        CancellationToken cancellationToken) => engine.ReadAsync(
        async session =>
        {
            var (from, values) = (rows + selection.Condition, selection.Values);
            var range = FormattableString.Invariant($"LIMIT ${values.Length + 1} OFFSET ${values.Length + 2}");
            return (
                await session.NumberAsync($"SELECT count(*) {from}", values).ConfigureAwait(false) ?? 0,
                await session.ListAsync(
                    $"SELECT {columns} {from} ORDER BY x.id {range}", read, [.. values, (long)page.Limit, page.Skipped])
                    .ConfigureAwait(false));
        },
        cancellationToken);
}
