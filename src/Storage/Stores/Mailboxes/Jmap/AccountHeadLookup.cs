using System.Globalization;
using MailCluster.Actors.Mailboxes.JmapIndex;
using MailCluster.Actors.Sharing;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Emails;
using MailCluster.Storage.History;
using MailCluster.Storage.Stores.Sharing;

namespace MailCluster.Storage.Stores.Mailboxes.Jmap;

/// <summary>The parts of a <see cref="CombinedLookup"/> that read an <see cref="AccountSnapshot"/>.</summary>
internal sealed class AccountHeadLookup(AccountId reader, MailboxId owner)
{
    /// <summary>Each request looks at this many changed messages at most. Beyond that, indexing is cheaper.</summary>
    private const string FlaggedMax = "256";

    /// <summary>
    /// Gives 1 if a message whose flags are not indexed has \Deleted (8), or if there are too many to look at. It reads
    /// no message if the mailbox has none with that flag.
    /// </summary>
    private const string MayHaveNewDeleted =
        "CASE WHEN EXISTS (SELECT 1 FROM folder WHERE mailbox = $1 AND deleted > 0) "
        + $"AND (SELECT count(*) = {FlaggedMax} OR max(flags & 8) > 0 FROM (SELECT flags FROM message "
        + $"WHERE mailbox = $1 AND changed > i.modseq ORDER BY changed LIMIT {FlaggedMax}) flagged) THEN 1 ELSE 0 END";

    private static readonly SqlQuery<Counters> FindCounters = SqlQuery.Select<Counters>(
        """
        FROM mailbox m JOIN account a ON a.id = m.id LEFT JOIN email_index i ON i.mailbox = m.id
        WHERE m.id = $1 AND a.removed IS NULL
        """,
        static fields =>
        {
            var history = fields.Text($"({StoreHistory.CurrentQuery})");
            var modSeq = fields.Number("m.modseq");
            var floor = fields.Number("m.tombstone_floor");
            var index = DeclareIndex(fields);
            var mayHaveNewDeleted = fields.Flag(MayHaveNewDeleted);
            return row => new(history(row), modSeq(row), floor(row), index(row), mayHaveNewDeleted(row));
        });

    private static readonly SqlQuery<(string, long)> SortOrders = SqlQuery.Select<(string, long)>(
        $"FROM annotation WHERE mailbox = $1 AND name = '{AccountFolder.SortOrderEntry}'",
        static fields =>
        {
            var folder = fields.Text("folder");
            var digits = fields.Octets("value");
            return row => (folder(row), ReadSortOrder(digits(row)));
        });

    private static readonly SqlQuery<ReceivedShare> Shares =
        ShareStore.Received.Append("AND s.mailbox = $2 AND s.kind <= 2");

    private static readonly SqlQuery<FolderId> Unsubscribed = SqlQuery.Select<FolderId>(
        "FROM unsubscribed_share WHERE account = $1 AND mailbox = $2",
        static fields =>
        {
            var folder = fields.Number("folder");
            return row => new((int)folder(row));
        });

    private const string ModSeqs = $"""
        SELECT m.modseq, m.tombstone_floor,
            (SELECT coalesce(max({VisibleFolder.HighestModSeq}), 0) FROM {VisibleFolder.Tables} WHERE f.mailbox = $1)
        FROM mailbox m WHERE m.id = $1
        """;

    private readonly FolderStore.Listing _folders = new(owner, withCounts: true);
    private readonly SqlLookup<Counters> _counters = FindCounters.Lookup(owner.Value);
    private readonly SqlLookup<(string, long)> _sortOrders = SortOrders.Lookup(owner.Value);
    private readonly SqlLookup<ReceivedShare> _shares = Shares.Lookup(reader.Value, owner.Value);
    private readonly SqlLookup<FolderId> _unsubscribed = Unsubscribed.Lookup(reader.Value, owner.Value);

    public SqlLookup[] Parts => reader.Mailbox == owner
        ? [.. _folders.Parts, _counters, _sortOrders]
        : [.. _folders.Parts, _counters, _sortOrders, _shares, _unsubscribed];

    /// <summary>Reads only <see cref="AccountHead.ModSeq"/>.</summary>
    public static SqlLookup<ModSeq> ModSeqOf(MailboxId mailbox) => new(
        ModSeqs, static row => new(Math.Max(Math.Max(row.Number(0), row.Number(1)), row.Number(2))), mailbox.Value);

    /// <summary>Returns null if the mailbox does not exist.</summary>
    public AccountSnapshot? Build()
    {
        if (_folders.Build() is not { } folders
            || _counters.Rows is not [var (history, modSeq, floor, index, mayHaveNewDeleted)])
        {
            return null;
        }

        var highest = folders.Folders.Select(static row => row.HighestModSeq.Value).Append(modSeq).Append(floor).Max();
        var head = new AccountHead(history, highest, floor, folders, _sortOrders.Rows.ToDictionary(), index)
        {
            MayHaveNewDeleted = mayHaveNewDeleted,
        };
        return new(head, _shares.Rows, _unsubscribed.Rows);
    }

    private static int ReadSortOrder(byte[] digits) =>
        int.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var order) ? order : 0;

    private static Func<ISqlRow, EmailIndex> DeclareIndex(SqlFields fields)
    {
        var version = fields.NumberOrNull("i.version");
        var seed = fields.Number("i.seed");
        var modSeq = fields.Number("i.modseq");
        var lastNumber = fields.Number("i.last_number");
        var isComplete = fields.Flag("i.is_complete");
        var goneRows = fields.Number("i.gone_rows");
        var folders = fields.Octets("i.folders");
        return row => version(row) is not { } stored ? EmailIndex.None : new(
            stored, seed(row), modSeq(row), lastNumber(row), isComplete(row), goneRows(row),
            [.. EmailIndexStore.ReadFolders(folders(row))]);
    }

    private sealed record Counters(string History, long ModSeq, long Floor, EmailIndex Index, bool MayHaveDeleted);
}
