using System.Collections.Immutable;
using MailCluster.Actors.Collections;
using MailCluster.Actors.Sharing;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Sharing;

namespace MailCluster.Storage.Stores.Sharing;

/// <summary>Stores grants. Triggers make those of a folder follow its name, and delete them with it.</summary>
internal sealed class ShareStore(ISqlEngine engine) : IShareStore
{
    public const int GrantsPerPartMax = 1000;

    public const int GrantsPerOwnerMax = 50_000;

    /// <summary>Bounds what the other users of a tenant can make one reader load.</summary>
    public const int ReceivedMax = 50_000;

    public const string Received =
        $"SELECT s.mailbox, {ShareSql.OwnerAddress}, {ShareSql.OwnerIsAvailable}, s.kind, s.name, s.rights "
        + $"FROM {ShareSql.WithOwner} WHERE {ShareSql.CountsForReader} ";

    private const string OfKinds = Received + "AND s.kind = ANY ($2) ";

    private const string Grants =
        $"SELECT s.kind, s.name, s.grantee, {ShareSql.Identifier}, s.rights FROM share s "
        + "JOIN account o ON o.id = s.mailbox WHERE s.mailbox = $1 ";

    private const string OfPart = "mailbox = $1 AND kind = $2 AND name = $3";

    private const string SumOfRights = $"SELECT CAST(sum(rights) AS bigint) FROM share WHERE {OfPart}";

    public async ValueTask<ImmutableArray<ReceivedShare>> ListReceivedAsync(
        AccountId reader, MailboxId? owner, params ShareKind[] kinds)
    {
        object[] values = [reader.Value, kinds.Select(static kind => (long)kind).ToArray(), ReceivedMax];
        var rows = await engine.ReadAsync(
            session => owner is { } one
                ? session.ListAsync(OfKinds + "AND s.mailbox = $4 LIMIT $3", ReadReceived, [.. values, one.Value])
                : session.ListAsync(OfKinds + "LIMIT $3", ReadReceived, values),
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
            session => session.ListAsync(
                Received + "AND s.mailbox = $2 AND (s.kind = 1 OR (s.kind = $3 AND s.name = $4))", ReadReceived,
                reader.Value, owner.Value, (long)part.Kind, part.Name),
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

    /// <summary>
    /// If a right may have been taken away, the notice names the owner's domain. That makes every node check the
    /// tenant's idle sessions.
    /// </summary>
    public async ValueTask<GrantOutcome> ChangeAsync(
        MailboxId owner, SharedPart part, string identifier, RightsChange change) =>
        (await engine.ChangeAsync<(GrantOutcome Outcome, ChangeNotice Notice)>(
            async session =>
            {
                if (await session.FindAccountAsync(new AccountId(owner.Value)).ConfigureAwait(false) is not { } found)
                {
                    return (GrantOutcome.NotFound, default);
                }

                object[] key = [owner.Value, (long)part.Kind, part.Name];
                var before = await session.NumberAsync(SumOfRights, key).ConfigureAwait(false);
                var outcome = await ChangeAsync(session, found, part, identifier, change).ConfigureAwait(false);
                var mayLose = change.Removed != AccessRights.None && before is not null
                    && before != await session.NumberAsync(SumOfRights, key).ConfigureAwait(false);
                return (outcome, mayLose ? new ChangeNotice(found.DomainName) : default);
            },
            static result => result.Notice, CancellationToken.None).ConfigureAwait(false)).Outcome;

    /// <summary>Changes a grant inside a transaction that changes the directory.</summary>
    public static async ValueTask<GrantOutcome> ChangeAsync(
        ISqlSession session, AccountRecord owner, SharedPart part, string identifier, RightsChange change)
    {
        if (await FindGranteeAsync(session, owner.Tenant, identifier).ConfigureAwait(false) is not { } grantee)
        {
            return GrantOutcome.UnknownGrantee;
        }

        if (grantee == Grantee.Of(owner.Id))
        {
            return GrantOutcome.IsOwner;
        }

        if (part.Kind == ShareKind.Folder
            && !await LockFolderAsync(session, owner.Id.Mailbox, part.Name).ConfigureAwait(false))
        {
            return GrantOutcome.NotFound;
        }

        // The default calendar and address book have no row until the owner's first write.
        if (part is { Kind: ShareKind.Calendar or ShareKind.AddressBook, Name: not Collection.DefaultName }
            && change.Added != AccessRights.None && await session.NumberAsync(
                "SELECT id FROM collection WHERE mailbox = $1 AND kind = $2 AND name = $3 FOR UPDATE", owner.Id.Value,
                (long)(part.Kind == ShareKind.Calendar ? CollectionKind.Calendar : CollectionKind.AddressBook),
                part.Name).ConfigureAwait(false) is null)
        {
            return GrantOutcome.NotFound;
        }

        object[] key = [owner.Id.Value, (long)part.Kind, part.Name, grantee.Value];
        var old = await session.NumberAsync($"SELECT rights FROM share WHERE {OfPart} AND grantee = $4", key)
            .ConfigureAwait(false);
        var rights = change.Of((AccessRights)(old ?? 0));
        if (rights == AccessRights.None)
        {
            _ = await session.RunAsync($"DELETE FROM share WHERE {OfPart} AND grantee = $4", key).ConfigureAwait(false);
            return GrantOutcome.Done;
        }

        if (old is null && await session.NumberAsync("SELECT is_shared FROM account WHERE id = $1", grantee.Value)
            .ConfigureAwait(false) > 0)
        {
            return GrantOutcome.IsSharedMailbox;
        }

        if (old is null && await IsFullAsync(session, key).ConfigureAwait(false))
        {
            return GrantOutcome.TooMany;
        }

        _ = await session.RunAsync(
            "INSERT INTO share (mailbox, kind, name, grantee, rights) VALUES ($1, $2, $3, $4, $5) "
            + "ON CONFLICT (mailbox, kind, name, grantee) DO UPDATE SET rights = excluded.rights",
            [.. key, (long)rights]).ConfigureAwait(false);
        return GrantOutcome.Done;
    }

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

    /// <summary>
    /// Waits for a rename or deletion, so that no grant is left for a later folder of that name. Returns false if the
    /// folder does not exist.
    /// </summary>
    public static async ValueTask<bool> LockFolderAsync(ISqlSession session, MailboxId owner, string name) =>
        await session.NumberAsync(
            "SELECT id FROM folder WHERE mailbox = $1 AND name = $2 AND name <> '' FOR UPDATE", owner.Value, name)
            .ConfigureAwait(false) is not null;

    private static async ValueTask<bool> IsFullAsync(ISqlSession session, object[] key) =>
        await session.NumberAsync($"SELECT count(*) FROM share WHERE {OfPart}", key[..3]).ConfigureAwait(false)
            >= GrantsPerPartMax
        || await session.NumberAsync("SELECT count(*) FROM share WHERE mailbox = $1", key[0]).ConfigureAwait(false)
            >= GrantsPerOwnerMax;

    public static ReceivedShare Unite(IEnumerable<ReceivedShare> shares) =>
        shares.Aggregate(static (all, next) => all with { Rights = all.Rights | next.Rights });

    public static ReceivedShare ReadReceived(ISqlRow row) => new(
        new MailboxId(row.Number(0)), row.Text(1), row.Number(2) != 0, new((ShareKind)row.Number(3), row.Text(4)),
        (AccessRights)row.Number(5));

    private static Grant? ReadGrant(ISqlRow row) => row.IsNull(3) ? null : new(
        new((ShareKind)row.Number(0), row.Text(1)), new(row.Number(2)), row.Text(3), (AccessRights)row.Number(4));
}
