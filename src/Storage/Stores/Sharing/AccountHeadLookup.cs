using System.Globalization;
using MailCluster.Actors.Sharing;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Emails;
using MailCluster.Storage.History;

namespace MailCluster.Storage.Stores.Sharing;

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

    private const string Counters =
        $"SELECT ({StoreHistory.CurrentQuery}), m.modseq, m.tombstone_floor, i.version, i.seed, i.modseq, "
        + $"i.last_number, i.is_complete, i.gone_rows, i.folders, {MayHaveNewDeleted} "
        + "FROM mailbox m JOIN account a ON a.id = m.id "
        + "LEFT JOIN email_index i ON i.mailbox = m.id WHERE m.id = $1 AND a.removed IS NULL";

    private const string ModSeqs = $"""
        SELECT m.modseq, m.tombstone_floor,
            (SELECT coalesce(max({VisibleFolder.HighestModSeq}), 0) FROM {VisibleFolder.Tables} WHERE f.mailbox = $1)
        FROM mailbox m WHERE m.id = $1
        """;

    private readonly FolderStore.Listing _folders = new(owner, withCounts: true);

    private readonly SqlLookup<(string, long, long, EmailIndex, bool)> _counters = new(
        Counters, static row => (row.Text(0), row.Number(1), row.Number(2), ReadIndex(row), row.Number(10) != 0),
        owner.Value)
    {
        Columns = "tnnnnnnnnbn",
    };

    private readonly SqlLookup<(string, long)> _sortOrders = new(
        $"SELECT folder, value FROM annotation WHERE mailbox = $1 AND name = '{AccountFolder.SortOrderEntry}'",
        static row => (row.Text(0), ReadSortOrder(row.Octets(1))), owner.Value) { Columns = "tb" };

    private readonly SqlLookup<ReceivedShare> _shares = new(
        ShareStore.Received + "AND s.mailbox = $2 AND s.kind <= 2", ShareStore.ReadReceived, reader.Value, owner.Value)
    {
        Columns = "ntnntn",
    };

    private readonly SqlLookup<FolderId> _unsubscribed = new(
        "SELECT folder FROM unsubscribed_share WHERE account = $1 AND mailbox = $2",
        static row => new((int)row.Number(0)), reader.Value, owner.Value) { Columns = "n" };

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

    private static EmailIndex ReadIndex(ISqlRow row) => row.IsNull(3) ? EmailIndex.None : new(
        row.Number(3), row.Number(4), row.Number(5), row.Number(6), row.Number(7) != 0, row.Number(8),
        [.. EmailIndexStore.ReadFolders(row.Octets(9))]);
}
