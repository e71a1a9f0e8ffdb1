using System.Collections.Immutable;
using MailCluster.Actors.ColdMail;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Storage.ColdMail.Caches;

/// <summary>A folder of any mailbox. The expiry visits folders in this order.</summary>
internal readonly record struct FolderKey(long Mailbox, long Folder);

/// <summary>The work of the expiry in a range of folders. Finding it reads at most one message per cache.</summary>
/// <param name="Unrecorded">The caches without a record, of folders that have mail.</param>
/// <param name="Orphaned">The records of deleted folders.</param>
/// <param name="Due">The unused caches whose next message is old, in the order of their folders.</param>
/// <param name="Last">The end of the range, or null if no folder follows.</param>
internal sealed record FolderUsePage(
    FolderCacheKey[] Unrecorded, FolderCacheKey[] Orphaned, FolderCacheKey[] Due, FolderKey? Last)
{
    internal const int FoldersMax = 256;

    private const string ListFolders = """
        SELECT mailbox, id, messages FROM folder WHERE (mailbox, id) > ($1, $2) ORDER BY mailbox, id LIMIT $3
        """;

    // $5 and $6 are the cutoff. A mailbox that nobody has searched has no text to expire.
    private static readonly string ListRecords = $"""
        SELECT u.mailbox, u.folder, u.kind, CASE
            WHEN u.used >= $5 THEN 0
            WHEN u.kind = {(int)CacheKind.Text}
                AND (SELECT min(body) FROM indexed_text WHERE mailbox = u.mailbox) IS NULL
                AND (SELECT min(id) FROM text_segment WHERE mailbox = u.mailbox) IS NULL THEN 0
            WHEN (SELECT {ColdSql.IsCold("$5", "$6")} FROM message m
                WHERE m.mailbox = u.mailbox AND m.folder = u.folder AND m.removed IS NULL
                AND m.uid > u.expired_uid ORDER BY m.uid LIMIT 1) THEN 1
            ELSE CAST(0 AS bigint) END
        FROM folder_use u WHERE (u.mailbox, u.folder) > ($1, $2) AND (u.mailbox, u.folder) <= ($3, $4)
        ORDER BY u.mailbox, u.folder, u.kind LIMIT $7
        """;

    /// <summary>There is room for both records of each folder, and for as many of deleted folders.</summary>
    private const int RecordsMax = 4 * FoldersMax;

    public static async ValueTask<FolderUsePage> ReadAsync(ISqlSession session, FolderKey after, ColdAge cutoff)
    {
        var folders = await session.ListAsync(
            ListFolders, static row => (Key: new FolderKey(row.Number(0), row.Number(1)), HasMail: row.Number(2) > 0),
            after.Mailbox, after.Folder, (long)FoldersMax).ConfigureAwait(false);
        FolderKey? last = folders.Length == FoldersMax ? folders[^1].Key : null;
        var end = last ?? new(long.MaxValue, 0);
        var records = await session.ListAsync(
            ListRecords, ReadRecord, after.Mailbox, after.Folder, end.Mailbox, end.Folder, cutoff.Date, cutoff.Number,
            (long)RecordsMax).ConfigureAwait(false);
        if (records.Length == RecordsMax)
        {
            // The page ends early. Its last folder may lack a record here, so the next page starts with it.
            var cut = FolderOf(records[^1].Key);
            records = records.RemoveAll(record => FolderOf(record.Key) == cut);
            folders = folders.RemoveAll(folder => Compare(folder.Key, FolderOf(records[^1].Key)) > 0);
            last = FolderOf(records[^1].Key);
        }

        var existing = folders.Select(static folder => folder.Key).ToHashSet();
        var wanted = folders.Where(static folder => folder.HasMail).SelectMany(static folder => CachesOf(folder.Key));
        var recorded = records.Select(static record => record.Key).ToImmutableArray();
        return new(
            [.. wanted.Except(recorded)],
            [.. recorded.Where(key => !existing.Contains(FolderOf(key)))],
            [.. records.Where(static record => record.IsDue).Select(static record => record.Key)],
            last);
    }

    /// <summary>Returns the position from which the next page includes this cache.</summary>
    public static FolderKey Before(FolderCacheKey key) => new(key.Mailbox, key.Folder - 1);

    private static FolderKey FolderOf(FolderCacheKey key) => new(key.Mailbox, key.Folder);

    private static int Compare(FolderKey one, FolderKey other) =>
        (one.Mailbox, one.Folder).CompareTo((other.Mailbox, other.Folder));

    private static FolderCacheKey[] CachesOf(FolderKey folder) =>
        [new(folder.Mailbox, folder.Folder, CacheKind.Headers), new(folder.Mailbox, folder.Folder, CacheKind.Text)];

    private static (FolderCacheKey Key, bool IsDue) ReadRecord(ISqlRow row) =>
        (new(row.Number(0), row.Number(1), (CacheKind)row.Number(2)), row.Number(3) != 0);
}
