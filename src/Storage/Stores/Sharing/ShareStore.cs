using System.Collections.Immutable;
using MailCluster.Actors.Sharing;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sharing;
using MailCluster.Storage.Stores.Accounts;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Storage.Stores.Sharing;

/// <summary>Stores grants. Triggers make those of a folder follow its name, and delete them with it.</summary>
internal sealed class ShareStore(ISqlEngine engine) : IShareStore
{
    public const int GrantsPerPartMax = 1000;

    public const int GrantsPerOwnerMax = 50_000;

    /// <summary>Bounds what the other users of a tenant can make one reader load.</summary>
    public const int ReceivedMax = 50_000;

    public static readonly SqlQuery<ReceivedShare> Received =
        SqlQuery.Select($"FROM {ShareSql.GrantsThenOwners} WHERE {ShareSql.CountsForReader}", DeclareReceived);

    private static readonly SqlQuery<ReceivedShare> OfKinds = Received.Append("AND s.kind = ANY ($2) LIMIT $3");

    private static readonly SqlQuery<ReceivedShare> OfKindsAndOwner =
        Received.Append("AND s.kind = ANY ($2) AND s.mailbox = $4 LIMIT $3");

    private static readonly SqlQuery<ReceivedShare> OfPart =
        Received.Append($"AND s.mailbox = $2 AND (s.kind = {ShareSql.Membership} OR (s.kind = $3 AND s.name = $4))");

    private const string Grants =
        $"SELECT s.kind, s.name, s.grantee, {ShareSql.Identifier}, s.rights FROM share s "
        + "JOIN account o ON o.id = s.mailbox WHERE s.mailbox = $1 ";

    private static readonly string Restrictions =
        $"SELECT CAST(CASE WHEN abs(tenant) = $2 THEN {SetUpStore.Restrictions} ELSE 0 END AS bigint) "
        + "FROM account WHERE id = $1";

    private const string SumOfRights =
        "SELECT CAST(sum(rights) AS bigint) FROM share WHERE mailbox = $1 AND kind = $2 AND name = $3";

    public async ValueTask<ImmutableArray<ReceivedShare>> ListReceivedAsync(
        AccountId reader, MailboxId? owner, params ShareKind[] kinds)
    {
        object[] values = [reader.Value, kinds.Select(static kind => (long)kind).ToArray(), ReceivedMax];
        var rows = await engine.ReadAsync(
            session => owner is { } one
                ? session.ListAsync(OfKindsAndOwner, [.. values, one.Value])
                : session.ListAsync(OfKinds, values),
            CancellationToken.None).ConfigureAwait(false);
        Dictionary<(MailboxId, SharedPart), ReceivedShare> united = new(rows.Length);
        foreach (var row in rows)
        {
            var key = (row.Owner, row.Part);
            united[key] = united.TryGetValue(key, out var earlier) ? Unite([earlier, row]) : row;
        }

        return [.. united.Values];
    }

    public async ValueTask<ReceivedShare?> FindReceivedAsync(AccountId reader, MailboxId owner, SharedPart part) =>
        await engine.ReadAsync(
            session => session.ListAsync(OfPart, reader.Value, owner.Value, (long)part.Kind, part.Name),
            CancellationToken.None).ConfigureAwait(false) is [_, ..] rows ? Unite(rows) with { Part = part } : null;

    public async ValueTask<ImmutableArray<Grant>> ListGrantsAsync(MailboxId owner, SharedPart? part)
    {
        var rows = await engine.ReadAsync(
            session => part is { } one
                ? session.ListAsync(
                    Grants + "AND s.kind = $2 AND s.name = $3", ReadGrant, owner.Value, (long)one.Kind, one.Name)
                : session.ListAsync(Grants, ReadGrant, owner.Value),
            CancellationToken.None).ConfigureAwait(false);
        return
        [
            .. rows.OfType<Grant>().OrderBy(static grant => grant.Part.Kind)
                .ThenBy(static grant => grant.Part.Name, StringComparer.Ordinal)
                .ThenBy(static grant => grant.Identifier, StringComparer.Ordinal),
        ];
    }

    public async ValueTask<AccountState?> FindRestrictionsAsync(AccountId person, TenantId tenant) =>
        await engine.ReadAsync(
            session => session.NumberAsync(Restrictions, person.Value, tenant.Value), CancellationToken.None)
            .ConfigureAwait(false) is { } bits ? new AccountState(bits) : null;

    /// <summary>
    /// If a right may have been taken away, the notice names the owner's domain. That makes every node check the
    /// tenant's idle sessions.
    /// </summary>
    public async ValueTask<GrantOutcome> ChangeAsync(
        MailboxId owner, SharedPart part, string identifier, RightsChange change, Acting by = default) =>
        (await engine.ChangeAsync<(GrantOutcome Outcome, ChangeNotice Notice)>(
            DirectoryScope.OfLogin(owner.Value),
            async session =>
            {
                if (await session.FindAccountAsync(new AccountId(owner.Value)).ConfigureAwait(false) is not { } found)
                {
                    return (GrantOutcome.NotFound, default);
                }

                object[] key = [owner.Value, (long)part.Kind, part.Name];
                var before = await session.NumberAsync(SumOfRights, key).ConfigureAwait(false);
                var outcome = await GrantWrites.ChangeAsync(session, found, [part], identifier, change, by)
                    .ConfigureAwait(false);
                var mayLose = change.Removed != AccessRights.None && before is not null
                    && before != await session.NumberAsync(SumOfRights, key).ConfigureAwait(false);
                return (outcome, mayLose ? ChangeNotice.Of(found) : default);
            },
            static result => result.Notice, CancellationToken.None).ConfigureAwait(false)).Outcome;

    /// <summary>Returns null if the tenant has no such user or group. An address may itself begin with "$".</summary>
    public static async ValueTask<Grantee?> FindGranteeAsync(ISqlSession session, TenantId tenant, string identifier)
    {
        if (identifier.Equals(Grantee.Anyone, StringComparison.OrdinalIgnoreCase))
        {
            return Grantee.Of(tenant);
        }

        if (identifier.Any(char.IsControl))
        {
            return null;
        }

        if (identifier is [Grantee.GroupMark, .. var name] && await session.NumberAsync(
            "SELECT id FROM user_group WHERE tenant = $1 AND folded = $2", tenant.Value, Folded.Person(name))
            .ConfigureAwait(false) is { } group)
        {
            return Grantee.OfGroup(group);
        }

        return identifier.LastIndexOf('@') is > 0 and var at
            && await session.FindAccountAsync(identifier[..at], identifier[(at + 1)..]).ConfigureAwait(false)
                is { } user && user.Tenant == tenant ? Grantee.Of(user.Id) : null;
    }

    public static ReceivedShare Unite(IEnumerable<ReceivedShare> shares) =>
        shares.Aggregate(static (all, next) => all with { Rights = all.Rights | next.Rights });

    public static Func<ISqlRow, ReceivedShare> DeclareReceived(SqlFields fields)
    {
        var owner = fields.Number("s.mailbox");
        var address = fields.Text(ShareSql.OwnerAddress);
        var state = fields.Number(ShareSql.OwnerState);
        var kind = fields.Number("s.kind");
        var name = fields.Text("s.name");
        var rights = fields.Number("s.rights");
        return row => new(
            new MailboxId(owner(row)), address(row), new(state(row)), new((ShareKind)kind(row), name(row)),
            (AccessRights)rights(row));
    }

    private static Grant? ReadGrant(ISqlRow row) => row.IsNull(3) ? null : new(
        new((ShareKind)row.Number(0), row.Text(1)), new(row.Number(2)), row.Text(3), (AccessRights)row.Number(4));
}
