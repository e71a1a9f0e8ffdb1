using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Storage.Stores.Sharing;

namespace MailCluster.Storage.Stores;

/// <summary>
/// Reads folders on both engines. Counters are read before messages, so a concurrent change may be seen twice but is
/// never missed.
/// </summary>
internal sealed class FolderStore(ISqlReader engine) : IFolderStore
{
    /// <summary>The columns that <see cref="Read"/> reads.</summary>
    internal const string MessageColumns =
        "number, uid, modseq, body, octets, wire_octets, internal_date, traits, flags, keywords, more_keywords";

    private const string Message = $"SELECT {MessageColumns} FROM message ";

    /// <summary>Lists the messages above the UID $3, without those of an unfinished COPY.</summary>
    internal const string ListMessages =
        Message + "WHERE mailbox = $1 AND folder = $2 AND removed IS NULL AND uid > $3 AND uid < "
        + $"(SELECT {VisibleFolder.UidNext} FROM {VisibleFolder.Tables} WHERE f.mailbox = $1 AND f.id = $2)";

    /// <summary>Lists the messages above the UID $3, and the others that have changed since the MODSEQ $4.</summary>
    internal const string ListChanges =
        $"{ListMessages} UNION ALL {Message}WHERE mailbox = $1 AND changed > $4 AND uid <= $3 AND folder = $2";

    /// <summary>The columns that <see cref="ReadFolder"/> reads.</summary>
    internal const string FolderColumns =
        $"f.id, f.name, f.uidvalidity, {VisibleFolder.UidNext}, {VisibleFolder.HighestModSeq}, "
        + $"coalesce(f.special_use, ''), f.recent_from, {VisibleFolder.Counts}";

    private const string Folders = $"SELECT {FolderColumns} FROM {VisibleFolder.Tables} WHERE f.mailbox = $1 ";

    /// <summary>
    /// Selects folder $2 and its first subfolder, each with its number of subscriptions. Names compare as bytes, and
    /// "0" follows the separator "/". The row comparisons force the use of the name index. With "mailbox = $1",
    /// PostgreSQL scans all of the mailbox's folders if most mailboxes have only one.
    /// </summary>
    internal const string FindFolder =
        $"{FirstFrom}$2{WithName} f.name = $2 UNION ALL {FirstFrom}$2 || '/'{WithName} f.name < $2 || '0'";

    private const string FirstFrom =
        $"SELECT {FolderColumns}, (SELECT count(*) FROM subscription s WHERE s.mailbox = $1 AND s.name = f.name) "
        + "FROM (SELECT * FROM folder WHERE name <> '' AND (mailbox, name) >= ($1, ";

    private const string WithName =
        $") ORDER BY mailbox, name LIMIT 1) f {VisibleFolder.JoinCopy} WHERE f.mailbox = $1 AND";

    /// <summary>The flags spare a user without grants the queries of sharing.</summary>
    private const string Summary =
        $"SELECT next_folder, (SELECT 1 FROM share s WHERE s.grantee IN {ShareSql.GranteesOfReader} AND s.kind <= 2 "
        + "LIMIT 1), (SELECT 1 FROM share s WHERE s.mailbox = $1 AND s.kind = 2 LIMIT 1) FROM mailbox WHERE id = $1";

    private const string FindHead =
        $"SELECT f.uidvalidity, {VisibleFolder.UidNext}, {VisibleFolder.HighestModSeq}, m.tombstone_floor "
        + $"FROM {VisibleFolder.Tables} JOIN mailbox m ON m.id = f.mailbox WHERE f.mailbox = $1 AND f.id = $2";

    private const string IdOfName =
        "(SELECT id FROM (SELECT * FROM folder WHERE name <> '' AND (mailbox, name) >= ($1, $2) "
        + "ORDER BY mailbox, name LIMIT 1) f WHERE mailbox = $1 AND name = $2)";

    private const string FolderTypes = "ntnnntnnnnnn";

    private static readonly string s_listNamedMessages = ListMessages
        .Replace("$2", IdOfName, StringComparison.Ordinal).Replace("$3", "0", StringComparison.Ordinal);

    private static readonly FolderCounts None = new(0, 0, 0, 0, 0);

    public ValueTask<MailboxFolders?> ListAsync(
        MailboxId mailbox, bool withCounts, CancellationToken cancellationToken) =>
        engine.ReadByIndexAsync(async session =>
        {
            var listing = new Listing(mailbox, withCounts);
            await session.LookUpAsync(new CombinedLookup(listing.Parts)).ConfigureAwait(false);
            return listing.Build();
        },
        cancellationToken);

    ValueTask<MailboxFolders?> IFolderStore.FindAsync(
        MailboxId mailbox, string name, CancellationToken cancellationToken) =>
        engine.ReadByIndexAsync(async session =>
        {
            var named = Named(mailbox, name);
            await named.RunAsync(session).ConfigureAwait(false);
            return await FoldersOfAsync(session, mailbox, named.Rows).ConfigureAwait(false);
        },
        cancellationToken);

    /// <remarks>Only a cluster calls it, so it may use the dialect of PostgreSQL.</remarks>
    ValueTask<(MailboxFolders? Folders, FolderView? View)> IFolderStore.FindWithViewAsync(
        MailboxId mailbox, string name, FolderView? known) =>
        engine.ReadByIndexAsync(async session =>
        {
            var named = Named(mailbox, name);
            var view = known is null ? await LoadNamedAsync(session, mailbox, name, named).ConfigureAwait(false)
                : await ReadChangesAsync(session, mailbox, known, named).ConfigureAwait(false) is { } delta
                    ? known.With(delta) : null;
            return (await FoldersOfAsync(session, mailbox, named.Rows).ConfigureAwait(false), view);
        },
        CancellationToken.None);

    public async ValueTask<FolderCounts> CountAsync(
        MailboxId mailbox, FolderId folder, CancellationToken cancellationToken) =>
        await engine.ReadByIndexAsync(
            session => session.ListAsync(
                Folders + "AND f.id = $2", ReadCounts, mailbox.Value, (long)folder.Value),
            cancellationToken).ConfigureAwait(false) is [var counts] ? counts : None;

    public ValueTask<FolderView?> LoadAsync(
        MailboxId mailbox, FolderId folder, CancellationToken cancellationToken) =>
        engine.ReadByIndexAsync(async session =>
        {
            var (heads, keywords) = (HeadOf(mailbox, folder), KeywordsOf(mailbox));
            var messages = Messages(ListMessages, mailbox.Value, (long)folder.Value, 0L);
            await session.LookUpAsync(new CombinedLookup(heads, messages, keywords)).ConfigureAwait(false);
            return heads.Rows is [var head] ? head.ViewOf(folder, keywords.Rows, messages.Rows) : null;
        },
        cancellationToken);

    public ValueTask<FolderDelta?> ReadChangesAsync(
        MailboxId mailbox, FolderView since, CancellationToken cancellationToken) =>
        engine.ReadByIndexAsync(session => ReadChangesAsync(session, mailbox, since), cancellationToken);

    public async ValueTask<bool> IsCurrentAsync(
        MailboxId mailbox, FolderView view, CancellationToken cancellationToken) =>
        await engine.ReadByIndexAsync(session => HeadAsync(session, mailbox, view.Folder), cancellationToken)
            .ConfigureAwait(false) is [var head]
        && (head.Validity, head.Next, head.Highest) == (view.UidValidity, view.UidNext, view.HighestModSeq);

    public ValueTask<ImmutableArray<Uid>?> FindRemovedAsync(
        MailboxId mailbox, FolderId folder, ModSeq since, CancellationToken cancellationToken) =>
        engine.ReadByIndexAsync<ImmutableArray<Uid>?>(async session =>
        {
            var (heads, removed) = (HeadOf(mailbox, folder), RemovedFrom(mailbox, folder, since));
            await session.LookUpAsync(heads, removed).ConfigureAwait(false);
            return heads.Rows is not [var head] || head.Floor > since.Value ? null : removed.Rows;
        },
        cancellationToken);

    private static SqlLookup<FolderMessage> Messages(string sql, params object?[] values) =>
        new(sql, Read, values) { Columns = "nnnnnnnnnnt" };

    private static SqlLookup<(FolderRow Folder, bool IsSubscribed)> Named(MailboxId mailbox, string name)
    {
        // No folder's name is empty or has a NUL or a lone surrogate. The last two cannot be sent to PostgreSQL.
        var isText = !name.EnumerateRunes().Any(static rune => rune.Value is 0 or 0xFFFD);
        return new(
            FindFolder, static row => (ReadFolder(row, withCounts: true), row.Number(12) > 0), mailbox.Value,
            isText ? name : "") { Columns = FolderTypes + "n" };
    }

    private static async ValueTask<MailboxFolders?> FoldersOfAsync(
        ISqlSession session, MailboxId mailbox, ImmutableArray<(FolderRow Folder, bool IsSubscribed)> rows) =>
        rows.IsEmpty && (await HeadAsync(session, mailbox, FolderId.Inbox).ConfigureAwait(false)).IsEmpty ? null : new(
            [.. rows.Select(static row => row.Folder)],
            [.. rows.Where(static row => row.IsSubscribed).Select(static row => row.Folder.Name)], IsNew: false);

    /// <summary>All parts have one snapshot, so a concurrent rename cannot make them read different folders.</summary>
    private static async ValueTask<FolderView?> LoadNamedAsync(
        ISqlSession session, MailboxId mailbox, string name, SqlLookup<(FolderRow Folder, bool IsSubscribed)> named)
    {
        var (messages, keywords) = (Messages(s_listNamedMessages, named.Values), KeywordsOf(mailbox));
        await session.LookUpAsync(new CombinedLookup(named, messages, keywords)).ConfigureAwait(false);
        return named.Rows.FirstOrDefault(row => row.Folder.Name == name).Folder is { } folder
            ? new Head(folder.UidValidity, folder.UidNext, folder.HighestModSeq, Floor: 0)
                .ViewOf(folder.Id, keywords.Rows, messages.Rows)
            : null;
    }

    /// <param name="before">Other lookups for the same round trip.</param>
    private static async ValueTask<FolderDelta?> ReadChangesAsync(
        ISqlSession session, MailboxId mailbox, FolderView since, params SqlLookup[] before)
    {
        var (heads, keywords) = (HeadOf(mailbox, since.Folder), KeywordsOf(mailbox));
        var removed = RemovedFrom(mailbox, since.Folder, since.HighestModSeq);
        var messages = Messages(
            ListChanges, mailbox.Value, (long)since.Folder.Value,
            since.Count == 0 ? 0L : since[since.Count - 1].Uid.Value, since.HighestModSeq.Value);
        await session.LookUpAsync(new CombinedLookup([.. before, heads, messages, keywords, removed]))
            .ConfigureAwait(false);

        // The tombstone floor is per mailbox. An unchanged folder has not lost any removal below it.
        return heads.Rows is not [var head] || head.Validity != since.UidValidity
            || (head.Floor > since.HighestModSeq.Value && head.Highest != since.HighestModSeq)
            ? null
            : new FolderDelta(head.Highest, head.Next, keywords.Rows, head.Known(messages.Rows), removed.Rows);
    }

    private static SqlLookup<Uid> RemovedFrom(MailboxId mailbox, FolderId folder, ModSeq since) => new(
        "SELECT uid FROM tombstone WHERE mailbox = $1 AND modseq > $2 AND folder = $3",
        static row => new Uid((uint)row.Number(0)), mailbox.Value, since.Value, (long)folder.Value) { Columns = "n" };

    private static SqlLookup<Head> HeadOf(MailboxId mailbox, FolderId folder) =>
        new(FindHead, Head.Read, mailbox.Value, (long)folder.Value) { Columns = "nnnn" };

    private static ValueTask<ImmutableArray<Head>> HeadAsync(
        ISqlSession session, MailboxId mailbox, FolderId folder) =>
        session.ListAsync(FindHead, Head.Read, mailbox.Value, (long)folder.Value);

    /// <summary>
    /// The rows usually arrive in order. ORDER BY could make PostgreSQL read and sort a large folder before it sends
    /// the first row, and a server that is silent for that long counts as unavailable.
    /// </summary>
    private static ImmutableArray<FolderMessage> ByUid(ImmutableArray<FolderMessage> messages)
    {
        for (var i = 1; i < messages.Length; i++)
        {
            if (messages[i].Uid.Value < messages[i - 1].Uid.Value)
            {
                return messages.Sort(static (left, right) => left.Uid.Value.CompareTo(right.Uid.Value));
            }
        }

        return messages;
    }

    /// <summary>Run it after the messages' lookup. A keyword gets its name before any message uses it.</summary>
    internal static SqlLookup<string> KeywordsOf(MailboxId mailbox) =>
        new(KeywordSql.ListNames, static row => row.Text(0), mailbox.Value) { Columns = "t" };

    internal static FolderRow ReadFolder(ISqlRow row, bool withCounts) => new(
        new FolderId((int)row.Number(0)), row.Text(1), new UidValidity((uint)row.Number(2)),
        new Uid((uint)row.Number(3)), new ModSeq(row.Number(4)), row.Text(5) is { Length: > 0 } use ? use : null,
        new Uid((uint)row.Number(6)))
    {
        Counts = withCounts ? ReadCounts(row) : null,
    };

    private static FolderCounts ReadCounts(ISqlRow row) =>
        new((int)row.Number(7), (int)row.Number(8), (int)row.Number(9), (int)row.Number(10), row.Number(11));

    public static FolderMessage Read(ISqlRow row) => new(
        new MessageNumber(row.Number(0)), new Uid((uint)row.Number(1)), new ModSeq(row.Number(2)),
        new BodyId(row.Number(3)), (uint)row.Number(4), (uint)row.Number(5), row.Number(6),
        (MessageTraits)row.Number(7), (MessageAttributes)row.Number(8), row.Number(9))
    {
        MoreKeywords = row.IsNull(10) ? null : row.Text(10),
    };

    /// <summary>The parts of a <see cref="CombinedLookup"/> that list all folders of a mailbox.</summary>
    internal sealed class Listing(MailboxId mailbox, bool withCounts)
    {
        private readonly SqlLookup<MailboxFolders> _summary = new(
            Summary,
            static row => new([], [], IsNew: row.Number(0) == FolderId.Inbox.Value + 1)
            {
                HasShares = !row.IsNull(1),
                HasGrants = !row.IsNull(2),
            },
            mailbox.Value) { Columns = "nnn" };

        private readonly SqlLookup<FolderRow> _folders = new(
            Folders + "ORDER BY f.id", row => ReadFolder(row, withCounts), mailbox.Value) { Columns = FolderTypes };

        private readonly SqlLookup<string> _subscribed = new(
            "SELECT name FROM subscription WHERE mailbox = $1 ORDER BY name", static row => row.Text(0),
            mailbox.Value) { Columns = "t" };

        public SqlLookup[] Parts => [_summary, _folders, _subscribed];

        public MailboxFolders? Build() =>
            _summary.Rows is [var found] ? found with { Folders = _folders.Rows, Subscribed = _subscribed.Rows } : null;
    }

    private readonly record struct Head(UidValidity Validity, Uid Next, ModSeq Highest, long Floor)
    {
        public static Head Read(ISqlRow row) => new(
            new UidValidity((uint)row.Number(0)), new Uid((uint)row.Number(1)), new ModSeq(row.Number(2)),
            row.Number(3));

        public FolderView ViewOf(FolderId folder, ImmutableArray<string> keywords, ImmutableArray<FolderMessage> all) =>
            new(folder, Validity, Next, Highest, keywords, ByUid(Known(all)).AsSpan());

        /// <summary>Leaves out the messages that arrived after these counters were read.</summary>
        public ImmutableArray<FolderMessage> Known(ImmutableArray<FolderMessage> messages)
        {
            var next = Next.Value;
            return messages.RemoveAll(message => message.Uid.Value >= next);
        }
    }
}
