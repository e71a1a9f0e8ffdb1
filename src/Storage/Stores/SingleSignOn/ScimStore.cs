using System.Collections.Immutable;
using MailCluster.Shared;
using MailCluster.Shared.Scim;

namespace MailCluster.Storage.Stores.SingleSignOn;

/// <summary>Selects the users or the groups of a tenant.</summary>
/// <param name="Terms">All must hold. The SQL has "?" in place of the value, and is never a client's text.</param>
internal sealed record ScimSelection(TenantId Tenant, params (string Sql, object Value)[] Terms)
{
    public string Condition => "x.tenant = $1" + string.Concat(Terms.Select(static (term, index) =>
        " AND " + term.Sql.Replace("?", FormattableString.Invariant($"${index + 2}"), StringComparison.Ordinal)));

    public object[] Values => [Tenant.Value, .. Terms.Select(static term => term.Value)];

    public static ScimSelection ById(TenantId tenant, long id) => new(tenant, ("x.id = ?", id));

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
            + "WHERE a.id = ? AND a.tenant = $1 AND a.is_shared = 0)", user));

    /// <summary>
    /// To keep the prepared statements few, the terms are sorted, and two values for one column select nothing.
    /// </summary>
    public ScimSelection And(ScimSelection other) =>
        other.Terms.Except(Terms).Any(added => added.Sql.EndsWith('?') && Terms.Any(term => term.Sql == added.Sql))
            ? ByRow(Tenant, 0)
            : new(Tenant, [.. Terms.Union(other.Terms).OrderBy(static term => term.Sql, StringComparer.Ordinal)]);
}

/// <summary>Reads users and groups as SCIM shows them, and stores the attributes that only SCIM uses.</summary>
internal sealed class ScimStore(ISqlEngine engine)
{
    /// <summary>A shared mailbox is no person. A removed user has no domain.</summary>
    private const string Users = "FROM account x JOIN domain d ON d.id = x.domain WHERE x.is_shared = 0 AND ";

    private const string Groups = "FROM user_group x WHERE ";

    /// <summary>Removed users have the negated tenant.</summary>
    private const string RemovedMembers =
        "user_group = $2 AND (SELECT a.tenant FROM account a WHERE a.id = group_member.account) = $1";

    public ValueTask<(long Total, ImmutableArray<ScimUser> Page)> ListUsersAsync(
        ScimSelection selection, long skipped, int limit, CancellationToken cancellationToken) => ListAsync(
        $"x.id, x.local_part || '@' || d.name, CAST({SuspensionStore.ByProvider} AS integer), x.external_id, "
        + "x.display_name, x.given_name, x.family_name", Users, selection, (skipped, limit),
        static row => new ScimUser(row.Number(0), row.Text(1), row.Number(2) == 0)
        {
            ExternalId = row.TextOrNull(3),
            DisplayName = row.TextOrNull(4),
            GivenName = row.TextOrNull(5),
            FamilyName = row.TextOrNull(6),
        },
        cancellationToken);

    /// <summary>The groups come without their members.</summary>
    public ValueTask<(long Total, ImmutableArray<ScimGroup> Page)> ListGroupsAsync(
        ScimSelection selection, long skipped, int limit, CancellationToken cancellationToken) => ListAsync(
        "x.id, x.name, x.external_id", Groups, selection, (skipped, limit),
        static row => new ScimGroup(row.Number(0), row.Text(1), row.TextOrNull(2)), cancellationToken);

    /// <summary>Returns the addresses of those of the users that the tenant has.</summary>
    public ValueTask<ImmutableArray<string>> ListAddressesAsync(
        TenantId tenant, long[] users, CancellationToken cancellationToken) => engine.ReadAsync(
        session => session.ListAsync(
            $"SELECT x.local_part || '@' || d.name {Users}x.tenant + 0 = $1 AND x.id = ANY ($2)",
            static row => row.Text(0), tenant.Value, users),
        cancellationToken);

    /// <summary>Lists the members of a group that are users.</summary>
    public ValueTask<ImmutableArray<long>> ListMembersAsync(
        TenantId tenant, long group, CancellationToken cancellationToken) => engine.ReadAsync(
        session => session.NumbersAsync(
            $"SELECT x.id {Users}x.tenant + 0 = $1 "
            + "AND x.id IN (SELECT account FROM group_member WHERE user_group = $2)", tenant.Value, group),
        cancellationToken);

    public ValueTask<ImmutableArray<long>> ListRemovedMembersAsync(
        TenantId tenant, long group, CancellationToken cancellationToken) => engine.ReadAsync(
        session => session.NumbersAsync(
            $"SELECT account FROM group_member WHERE {RemovedMembers}", -tenant.Value, group),
        cancellationToken);

    /// <summary>Ends the membership of those of the users who are removed.</summary>
    public Task DropRemovedMembersAsync(
        TenantId tenant, long group, long[] users, CancellationToken cancellationToken) =>
        users is [] ? Task.CompletedTask : engine.WriteAsync(
            session => session.RunAsync(
                $"DELETE FROM group_member WHERE {RemovedMembers} AND account = ANY ($3)", -tenant.Value, group, users),
            cancellationToken);

    public Task SaveAsync(TenantId tenant, ScimUser user, CancellationToken cancellationToken) => engine.WriteAsync(
        session => session.RunAsync(
            "UPDATE account SET external_id = $3, given_name = $4, family_name = $5 WHERE id = $1 AND tenant = $2",
            user.Id, tenant.Value, user.ExternalId, user.GivenName, user.FamilyName),
        cancellationToken);

    public Task SaveAsync(TenantId tenant, ScimGroup group, CancellationToken cancellationToken) => engine.WriteAsync(
        session => session.RunAsync(
            "UPDATE user_group SET external_id = $3 WHERE id = $1 AND tenant = $2", group.Id, tenant.Value,
            group.ExternalId),
        cancellationToken);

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
