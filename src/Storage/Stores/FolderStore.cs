using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Storage.Stores.Sharing;

namespace MailCluster.Storage.Stores;

/// <summary>
/// Reads folders on both engines. Counters are read before messages, so a concurrent change may be seen twice but is
/// never missed.
/// </summary>
internal sealed class FolderStore(ISqlReader engine) : IFolderStore
{
    private const string AboveUid = $"""
        FROM message m WHERE mailbox = $1 AND folder = $2 AND removed IS NULL AND uid > $3
        AND uid < (SELECT {VisibleFolder.UidNext} FROM {VisibleFolder.Tables} WHERE f.mailbox = $1 AND f.id = $2)
        """;

    private const string OfMailbox = $"FROM {VisibleFolder.Tables} WHERE f.mailbox = $1";

    /// <summary>Lists the messages above the UID $3, without those of an unfinished COPY.</summary>
    internal static readonly SqlQuery<FolderMessage> ListMessages = SqlQuery.Select(AboveUid, FolderFields.Message);

    /// <summary>Lists the messages above the UID $3, and the others that have changed since the MODSEQ $4.</summary>
    internal static readonly SqlQuery<FolderMessage> ListChanges = SqlQuery.Of(
        static list => $"""
            SELECT {list} {AboveUid}
            UNION ALL SELECT {list} FROM message m WHERE mailbox = $1 AND changed > $4 AND uid <= $3 AND folder = $2
            """,
        FolderFields.Message);

    /// <summary>
    /// Selects folder $2 and its first subfolder. Names compare as bytes, and "0" follows the separator "/".
    /// </summary>
    internal static readonly SqlQuery<(FolderRow, bool)> FindFolder = SqlQuery.Of<(FolderRow, bool)>(
        static list => $"""
            SELECT {list} FROM {FirstFrom("$2")} {VisibleFolder.JoinCopy} WHERE f.mailbox = $1 AND f.name = $2
            UNION ALL SELECT {list} FROM {FirstFrom("$2 || '/'")} {VisibleFolder.JoinCopy}
            WHERE f.mailbox = $1 AND f.name < $2 || '0'
            """,
        static fields =>
        {
            var folder = FolderFields.Folder(fields, withCounts: true);
            var isSubscribed = fields.Flag(
                "(SELECT count(*) FROM subscription s WHERE s.mailbox = $1 AND s.name = f.name)");
            return row => (folder(row), isSubscribed(row));
        });

    /// <summary>The flags spare a user without grants the queries of sharing.</summary>
    private static readonly SqlQuery<MailboxFolders> Summary = SqlQuery.Select<MailboxFolders>(
        "FROM mailbox WHERE id = $1",
        static fields =>
        {
            var nextFolder = fields.Number("next_folder");
            var hasShares = fields.Flag(
                $"(SELECT 1 FROM share s WHERE s.grantee IN {ShareSql.GranteesOfReader} AND s.kind <= 2 LIMIT 1)");
            var hasGrants = fields.Flag("(SELECT 1 FROM share s WHERE s.mailbox = $1 AND s.kind = 2 LIMIT 1)");
            return row => new([], [], IsNew: nextFolder(row) == FolderId.Inbox.Value + 1)
            {
                HasShares = hasShares(row),
                HasGrants = hasGrants(row),
            };
        });

    private static readonly SqlQuery<Head> FindHead = SqlQuery.Select<Head>(
        $"FROM {VisibleFolder.Tables} JOIN mailbox m ON m.id = f.mailbox WHERE f.mailbox = $1 AND f.id = $2",
        static fields =>
        {
            var validity = fields.Number("f.uidvalidity");
            var next = fields.Number(VisibleFolder.UidNext);
            var highest = fields.Number(VisibleFolder.HighestModSeq);
            var floor = fields.Number("m.tombstone_floor");
            return row => new(new((uint)validity(row)), new((uint)next(row)), new(highest(row)), floor(row));
        });

    private static readonly SqlQuery<Uid> ListRemoved = SqlQuery.Select<Uid>(
        "FROM tombstone WHERE mailbox = $1 AND modseq > $2 AND folder = $3",
        static fields =>
        {
            var uid = fields.Number("uid");
            return row => new((uint)uid(row));
        });

    private static readonly SqlQuery<FolderMessage> ListNamedMessages = SqlQuery.Select(
        AboveUid.Replace("$3", "0", StringComparison.Ordinal).Replace(
            "$2", $"(SELECT id FROM {FirstFrom("$2")} WHERE mailbox = $1 AND name = $2)", StringComparison.Ordinal),
        FolderFields.Message);

    private static readonly SqlQuery<FolderCounts> FindCounts =
        SqlQuery.Select($"{OfMailbox} AND f.id = $2", FolderFields.Counts);

    private static readonly SqlQuery<string> ListSubscribed =
        SqlQuery.Texts("SELECT name FROM subscription WHERE mailbox = $1 ORDER BY name");

    private static readonly SqlQuery<string> ListKeywords = SqlQuery.Texts(KeywordSql.ListNames);
    private static readonly SqlQuery<FolderRow> Folders = ListFolders(withCounts: false);
    private static readonly SqlQuery<FolderRow> CountedFolders = ListFolders(withCounts: true);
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
            session => session.ListAsync(FindCounts, mailbox.Value, (long)folder.Value),
            cancellationToken).ConfigureAwait(false) is [var counts] ? counts : None;

    public ValueTask<FolderView?> LoadAsync(
        MailboxId mailbox, FolderId folder, CancellationToken cancellationToken) =>
        engine.ReadByIndexAsync(async session =>
        {
            var (heads, keywords) = (HeadOf(mailbox, folder), KeywordsOf(mailbox));
            var messages = ListMessages.Lookup(mailbox.Value, (long)folder.Value, 0L);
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

    /// <summary>
    /// Selects the first folder from a name on. The row comparison forces the use of the name index. With
    /// "mailbox = $1", PostgreSQL scans all of the mailbox's folders if most mailboxes have only one.
    /// </summary>
    private static string FirstFrom(string name) =>
        $"(SELECT * FROM folder WHERE name <> '' AND (mailbox, name) >= ($1, {name}) ORDER BY mailbox, name LIMIT 1) f";

    private static SqlQuery<FolderRow> ListFolders(bool withCounts) =>
        SqlQuery.Select($"{OfMailbox} ORDER BY f.id", fields => FolderFields.Folder(fields, withCounts));

    private static SqlLookup<(FolderRow Folder, bool IsSubscribed)> Named(MailboxId mailbox, string name)
    {
        // No folder's name is empty or has a NUL or a lone surrogate. The last two cannot be sent to PostgreSQL.
        var isText = !name.EnumerateRunes().Any(static rune => rune.Value is 0 or 0xFFFD);
        return FindFolder.Lookup(mailbox.Value, isText ? name : "");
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
        var (messages, keywords) = (ListNamedMessages.Lookup(named.Values), KeywordsOf(mailbox));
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
        var messages = ListChanges.Lookup(
            mailbox.Value, (long)since.Folder.Value,
            since.Count == 0 ? 0L : since[since.Count - 1].Uid.Value, since.HighestModSeq.Value);
        await session.LookUpAsync(new CombinedLookup([.. before, heads, messages, keywords, removed]))
            .ConfigureAwait(false);

        // The tombstone floor is per mailbox. An unchanged folder has not lost any removal below it.
        return heads.Rows is not [var head] || head.Validity != since.UidValidity
            || (head.Floor > since.HighestModSeq.Value && head.Highest != since.HighestModSeq)
            ? null
            : new FolderDelta(head.Highest, head.Next, keywords.Rows, head.Known(messages.Rows), removed.Rows);
    }

    private static SqlLookup<Uid> RemovedFrom(MailboxId mailbox, FolderId folder, ModSeq since) =>
        ListRemoved.Lookup(mailbox.Value, since.Value, (long)folder.Value);

    private static SqlLookup<Head> HeadOf(MailboxId mailbox, FolderId folder) =>
        FindHead.Lookup(mailbox.Value, (long)folder.Value);

    private static ValueTask<ImmutableArray<Head>> HeadAsync(
        ISqlSession session, MailboxId mailbox, FolderId folder) =>
        session.ListAsync(FindHead, mailbox.Value, (long)folder.Value);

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
    internal static SqlLookup<string> KeywordsOf(MailboxId mailbox) => ListKeywords.Lookup(mailbox.Value);

    /// <summary>The parts of a <see cref="CombinedLookup"/> that list all folders of a mailbox.</summary>
    internal sealed class Listing(MailboxId mailbox, bool withCounts)
    {
        private readonly SqlLookup<MailboxFolders> _summary = Summary.Lookup(mailbox.Value);
        private readonly SqlLookup<FolderRow> _folders = (withCounts ? CountedFolders : Folders).Lookup(mailbox.Value);
        private readonly SqlLookup<string> _subscribed = ListSubscribed.Lookup(mailbox.Value);

        public SqlLookup[] Parts => [_summary, _folders, _subscribed];

        public MailboxFolders? Build() =>
            _summary.Rows is [var found] ? found with { Folders = _folders.Rows, Subscribed = _subscribed.Rows } : null;
    }

    private readonly record struct Head(UidValidity Validity, Uid Next, ModSeq Highest, long Floor)
    {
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
