using System.Collections.Immutable;
using MailCluster.Actors.JunkControl;
using MailCluster.Actors.Sending;
using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Storage.Stores.Filters;

/// <summary>
/// The allowed and blocked senders of tenants and users. Nodes cache only which owners have a list, so they are
/// notified when a list gets its first entry.
/// </summary>
internal sealed class SenderListStore(ISqlEngine engine) : ISenderLists
{
    public const int EntriesMax = 10_000;

    private const string Match =
        "SELECT -tenant, pattern, allows, added FROM tenant_sender WHERE tenant = ANY ($1) AND pattern = ANY ($3) "
        + "UNION ALL SELECT mailbox, pattern, allows, added FROM user_sender WHERE mailbox = ANY ($2) "
        + "AND pattern = ANY ($3)";

    public async ValueTask<SenderMatches> MatchAsync(
        IReadOnlyCollection<ListOwner> owners, IEnumerable<ClaimedSender> senders, CancellationToken cancellationToken)
    {
        string[] patterns = [.. senders.SelectMany(static sender => sender.Patterns).Distinct()];
        if (owners.Count == 0 || patterns.Length == 0)
        {
            return SenderMatches.None;
        }

        long[] tenants = [.. owners.Where(static owner => owner.IsTenant).Select(static owner => -owner.Value)];
        long[] users = [.. owners.Where(static owner => !owner.IsTenant).Select(static owner => owner.Value)];
        return new(await engine.ReadAsync(
            session => session.ListAsync(Match, Read, tenants, users, patterns), cancellationToken)
            .ConfigureAwait(false));
    }

    /// <param name="text">Only entries that contain it are listed.</param>
    public ValueTask<ImmutableArray<SenderEntry>> ListAsync(
        ListOwner owner, string text, string after, int limit, CancellationToken cancellationToken)
    {
        var (table, column, id) = OwnerColumnOf(owner);
        return engine.ReadAsync(
            session => session.ListAsync(
                $"SELECT {column}, pattern, allows, added FROM {table} WHERE {column} = $1 AND pattern > $2 "
                + "AND pattern LIKE $3 ESCAPE '!' ORDER BY pattern LIMIT $4",
                row => Read(row) with { Owner = owner }, id, SpoolText.Storable(after),
                QuarantineStore.Containing(text), (long)limit),
            cancellationToken);
    }

    /// <summary>Adds entries, or changes their action. Either all are stored or none.</summary>
    /// <returns>Conflict if the list would have too many entries.</returns>
    public async Task<DirectoryChange> SetAsync(
        ListOwner owner, string[] patterns, bool allows, DateTimeOffset now, CancellationToken cancellationToken)
    {
        var (table, column, id) = OwnerColumnOf(owner);
        var result = await engine.ChangeAsync<(DirectoryChange Change, bool IsFirst)>(
            ScopeOf(owner),
            async session =>
            {
                if (await session.NumberAsync($"SELECT id FROM {column} WHERE id = $1", id).ConfigureAwait(false)
                    is null)
                {
                    return (DirectoryChange.NotFound, false);
                }

                var others = await session.NumberAsync(
                    $"SELECT count(*) FROM {table} WHERE {column} = $1 AND NOT (pattern = ANY ($2))", id, patterns)
                    .ConfigureAwait(false);
                if (others + patterns.Length > EntriesMax)
                {
                    return (DirectoryChange.Conflict, false);
                }

                long[] Each(long value) => [.. patterns.Select(_ => value)];
                await session.InsertAsync(
                    table,
                    [
                        new(column, Each(id)), new("pattern", patterns), new("allows", Each(allows ? 1 : 0)),
                        new("added", Each(now.ToUnixTimeMilliseconds())),
                    ],
                    $"ON CONFLICT ({column}, pattern) DO UPDATE SET allows = excluded.allows, added = excluded.added "
                    + $"WHERE {table}.allows <> excluded.allows").ConfigureAwait(false);
                return (DirectoryChange.Done, others == 0);
            },
            result => result.IsFirst ? NoticeOf(owner, Topics.Mail) : default, cancellationToken).ConfigureAwait(false);
        return result.Change;
    }

    public Task<DirectoryChange> RemoveAsync(ListOwner owner, string pattern, CancellationToken cancellationToken)
    {
        var (table, column, id) = OwnerColumnOf(owner);
        return engine.ChangeAsync(
            ScopeOf(owner), default(ChangeNotice),
            async session =>
            {
                var change = await session.ChangeRowAsync(
                    $"DELETE FROM {table} WHERE {column} = $1 AND pattern = $2", id, pattern).ConfigureAwait(false);
                var other = await session.NumberAsync($"SELECT 1 FROM {table} WHERE {column} = $1 LIMIT 1", id)
                    .ConfigureAwait(false);
                if (change == DirectoryChange.Done && other is null)
                {
                    DirectorySession.Announce(session, NoticeOf(owner, Topics.None));
                }

                return change;
            },
            cancellationToken);
    }

    /// <summary>The owner's column has the name of the owner's table.</summary>
    internal static (string Table, string Column, long Id) OwnerColumnOf(ListOwner owner) =>
        owner.IsTenant ? ("tenant_sender", "tenant", -owner.Value) : ("user_sender", "mailbox", owner.Value);

    private static DirectoryScope ScopeOf(ListOwner owner) =>
        owner.IsTenant ? DirectoryScope.Of(new TenantId(-owner.Value)) : DirectoryScope.OfLogin(owner.Value);

    private static ChangeNotice NoticeOf(ListOwner owner, Topics topics) => owner.IsTenant
        ? ChangeNotice.Of(new TenantId(-owner.Value), topics)
        : ChangeNotice.Of(new AccountId(owner.Value), topics);

    private static SenderEntry Read(ISqlRow row) =>
        new(new(row.Number(0)), row.Text(1), row.Number(2) != 0, row.Time(3));
}
