using System.Collections.Immutable;
using MailCluster.Actors.Sharing;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sharing;
using MailCluster.Storage.Stores.Mailboxes;

namespace MailCluster.Storage.Stores.Sharing;

internal sealed class SharedFolderStore(ISqlEngine engine) : ISharedFolderStore
{
    /// <summary>The query also finds folders that only have the name of one that another owner shares.</summary>
    private const int RowsMax = 20 * ShareStore.ReceivedMax;

    private static readonly SqlQuery<(long, FolderRow)> Folders = ListFolders(withCounts: false);
    private static readonly SqlQuery<(long, FolderRow)> CountedFolders = ListFolders(withCounts: true);

    private static readonly SqlQuery<ReceivedShare> OfFolder = ShareStore.Received.Append($"""
        AND s.mailbox = $2 AND EXISTS (SELECT 1 FROM folder WHERE mailbox = $2 AND id = $3)
        AND (s.kind = {ShareSql.Membership}
            OR (s.kind = {ShareSql.FolderShare} AND s.name = (SELECT name FROM folder WHERE mailbox = $2 AND id = $3)))
        """);

    public ValueTask<ImmutableArray<SharedFolder>> ListAsync(
        AccountId reader, IReadOnlyList<ReceivedShare> shares, bool withCounts) =>
        engine.ReadAsync(async session =>
        {
            var unsubscribed = (await session.ListAsync(
                "SELECT mailbox, folder FROM unsubscribed_share WHERE account = $1",
                static row => (row.Number(0), row.Number(1)), reader.Value).ConfigureAwait(false)).ToHashSet();
            var granted = shares.Select(static share => (share.Owner.Value, share.Part.Name)).ToHashSet();
            var query = withCounts ? CountedFolders : Folders;
            var rows = await session.ListAsync(
                query.Sql,
                row =>
                {
                    var (owner, folder) = query.Read(row);
                    return granted.Contains((owner, folder.Name)) || granted.Contains((owner, ""))
                        ? new SharedFolder(new(owner), folder, !unsubscribed.Contains((owner, folder.Id.Value)))
                        : null;
                },
                OwnersOf(shares), OwnersOf(shares.Where(static share => share.Part.Kind == ShareKind.Mailbox)),
                shares.Select(static share => share.Part.Name).Distinct().ToArray(), RowsMax).ConfigureAwait(false);
            return rows.OfType<SharedFolder>().Take(ShareStore.ReceivedMax).ToImmutableArray();
        },
        CancellationToken.None);

    public async ValueTask<ReceivedShare?> FindReceivedAsync(AccountId reader, MailboxId owner, FolderId folder) =>
        await engine.ReadAsync(
            session => session.ListAsync(OfFolder, reader.Value, owner.Value, (long)folder.Value),
            CancellationToken.None).ConfigureAwait(false) is [_, ..] rows ? ShareStore.Unite(rows) : null;

    public async ValueTask SubscribeAsync(AccountId reader, MailboxId owner, FolderId folder, bool isSubscribed) =>
        await engine.WriteAsync(
            session => session.RunAsync(
                isSubscribed
                    ? "DELETE FROM unsubscribed_share WHERE account = $1 AND mailbox = $2 AND folder = $3"
                    : "INSERT INTO unsubscribed_share (account, mailbox, folder) SELECT $1, mailbox, id FROM folder "
                        + "WHERE mailbox = $2 AND id = $3 ON CONFLICT DO NOTHING",
                reader.Value, owner.Value, (long)folder.Value),
            CancellationToken.None).ConfigureAwait(false);

    /// <summary>Above the owner's limit of grants, new folders get none.</summary>
    public async ValueTask InheritAsync(MailboxId owner, IReadOnlyList<string> folders) =>
        await engine.WriteAsync(async session =>
        {
            var grants = await session.NumberAsync("SELECT count(*) FROM share WHERE mailbox = $1", owner.Value)
                .ConfigureAwait(false);
            foreach (var name in folders.TakeWhile(_ => grants < ShareStore.GrantsPerOwnerMax))
            {
                if (FolderName.Parents(name).LastOrDefault() is { } parent
                    && await GrantWrites.LockFolderAsync(session, owner, name).ConfigureAwait(false))
                {
                    grants += await session.RunAsync(
                        "INSERT INTO share (mailbox, kind, name, grantee, rights, set_by) "
                        + "SELECT mailbox, kind, $2, grantee, rights, set_by FROM share "
                        + $"WHERE mailbox = $1 AND kind = {ShareSql.FolderShare} AND name = $3 ON CONFLICT DO NOTHING",
                        owner.Value, name, parent).ConfigureAwait(false);
                }
            }

            return grants;
        },
        CancellationToken.None).ConfigureAwait(false);

    private static long[] OwnersOf(IEnumerable<ReceivedShare> shares) =>
        [.. shares.Select(static share => share.Owner.Value).Distinct()];

    /// <summary>
    /// The grants are not joined in SQL, because PostgreSQL would read all folders of an owner once for each grant.
    /// </summary>
    private static SqlQuery<(long, FolderRow)> ListFolders(bool withCounts) => SqlQuery.Select<(long, FolderRow)>(
        $"""
        FROM {VisibleFolder.Tables}
        WHERE f.mailbox = ANY ($1) AND (f.mailbox = ANY ($2) OR f.name = ANY (SELECT unnest($3))) LIMIT $4
        """,
        fields =>
        {
            var owner = fields.Number("f.mailbox");
            var folder = FolderFields.Folder(fields, withCounts);
            return row => (owner(row), folder(row));
        });
}
