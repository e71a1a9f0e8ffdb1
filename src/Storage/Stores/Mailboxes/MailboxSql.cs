using MailCluster.Actors.Storage;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Storage.Stores.Mailboxes;

/// <summary>
/// SQL for one mailbox ($1) that works on both engines. PostgreSQL embeds some of these changes in larger statements.
/// </summary>
internal static class MailboxSql
{
    /// <summary>The id of INBOX in every mailbox.</summary>
    private const string InboxId = "1";

    /// <summary>The value of recent_from for a folder that no client has opened since it got imported UIDs.</summary>
    private const string NeverOpened = "0";

    private const string OfInbox = $"FROM {VisibleFolder.Tables} WHERE f.mailbox = $1 AND f.id = {InboxId}";

    /// <summary>Selects the message count, size and date range. Returns no row if the mailbox does not exist.</summary>
    public const string Totals = """
        SELECT count(m.number), CAST(coalesce(sum(m.octets), 0) AS bigint), min(m.internal_date), max(m.internal_date)
        FROM mailbox b LEFT JOIN message m ON m.mailbox = b.id WHERE b.id = $1 GROUP BY b.id
        """;

    /// <summary>Lists the message numbers that imported POP3 unique-ids already use.</summary>
    public const string ListTakenNumbers =
        "SELECT number FROM foreign_unique_id WHERE mailbox = $1 AND number IS NOT NULL";

    /// <summary>Lists only the taken numbers that a new message could still be given.</summary>
    public const string ListTakenNumbersAhead =
        $"{ListTakenNumbers} AND number > (SELECT max(last_number) FROM folder WHERE mailbox = $1)";

    public const string CountInbox = $"SELECT {VisibleFolder.Messages} {OfInbox}";

    public const string RenameFolder = "UPDATE folder SET name = $3 WHERE mailbox = $1 AND id = $2";

    /// <summary>
    /// Marks all messages of folder $2 as removed at time $3. The negated mailbox id hides their rows from the
    /// mailbox's queries. They can be restored (decision 31).
    /// </summary>
    public const string HideMessages =
        "UPDATE message SET mailbox = -mailbox, removed = $3 WHERE mailbox = $1 AND folder = $2 AND removed IS NULL";

    public const string DeleteMessages = "DELETE FROM message WHERE mailbox = $1 AND folder = $2 AND removed IS NULL";

    public const string ForgetImport = "DELETE FROM import_mark WHERE mailbox = $1 AND source = $2";

    /// <summary>$4 is 1 if no client has opened the folder with these UIDs.</summary>
    public const string ReserveUids = $"""
        UPDATE folder SET own_uids_from = $3, recent_from = CASE WHEN $4 = 1 THEN {NeverOpened} ELSE recent_from END
        WHERE mailbox = $1 AND id = $2
        """;

    public const string ShiftUids =
        "UPDATE message SET uid = uid + $3 WHERE mailbox = $1 AND folder = $2 AND removed IS NULL";

    public const string Subscribe = "INSERT INTO subscription (mailbox, name) VALUES ($1, $2) ON CONFLICT DO NOTHING";

    public const string Unsubscribe = "DELETE FROM subscription WHERE mailbox = $1 AND name = $2";

    /// <summary>
    /// Gives keyword bit $2 the name $3. A bit that already has a name is renamed only if that is $4.
    /// </summary>
    public const string InsertKeyword = """
        INSERT INTO keyword (mailbox, id, name) VALUES ($1, $2, $3)
        ON CONFLICT (mailbox, id) DO UPDATE SET name = $3 WHERE keyword.name = $4
        """;

    public static SqlQuery<(FolderImage Image, long LastNumber)> ListFolders { get; } =
        SqlQuery.Select("FROM folder WHERE mailbox = $1 ORDER BY id", DeclareFolder);

    /// <summary>
    /// Lists the messages of INBOX, without those of an unfinished COPY. Returns no rows if INBOX has more than $2
    /// messages, because no UID is below 0.
    /// </summary>
    public static SqlQuery<(MessageEntry Entry, string? ImportedId)> ListInboxUnordered { get; } = SqlQuery.Select(
        $"""
        FROM message WHERE mailbox = $1 AND folder = {InboxId} AND removed IS NULL
        AND uid < (SELECT CASE WHEN {VisibleFolder.Messages} <= $2 THEN {VisibleFolder.UidNext} ELSE 0 END {OfInbox})
        """,
        DeclareEntry);

    /// <summary>Lists INBOX in the order of UIDs, which is also the order of the message numbers.</summary>
    public static SqlQuery<(MessageEntry Entry, string? ImportedId)> ListInbox { get; } =
        ListInboxUnordered.Append("ORDER BY uid");

    /// <summary>Reads the row of <see cref="Totals"/>.</summary>
    public static MailboxTotals ReadTotals(ISqlRow row) =>
        new(row.Number(0), row.Number(1), row.TimeOrNull(2), row.TimeOrNull(3));

    /// <summary>Declares the counters of the table mailbox. The image has no folders and no messages.</summary>
    public static Func<ISqlRow, MailboxImage> DeclareCounters(SqlFields fields)
    {
        var id = fields.Number("id");
        var tenant = fields.Number("tenant");
        var lastNumber = fields.Number("last_number");
        var modSeq = fields.Number("modseq");
        var isWarned = fields.Flag("CAST(is_warned AS integer)");
        var nextFolder = fields.Number("next_folder");
        var nextUidValidity = fields.Number("next_uidvalidity");
        var collectionOctets = fields.Number("collection_octets");
        return row => new MailboxImage(
            new(id(row)), new(tenant(row)), new(lastNumber(row)), new(modSeq(row)),
            Folders: [], Inbox: [], ForeignUniqueIds: null, TakenNumbers: [], IsWarned: isWarned(row))
        {
            NextFolder = new((int)nextFolder(row)),
            NextUidValidity = new((uint)nextUidValidity(row)),
            CollectionOctets = collectionOctets(row),
        };
    }

    private static Func<ISqlRow, (FolderImage, long)> DeclareFolder(SqlFields fields)
    {
        var id = fields.Number("id");
        var name = fields.Text("name");
        var uidValidity = fields.Number("uidvalidity");
        var uidNext = fields.Number("uid_next");
        var highestModSeq = fields.Number("highest_modseq");
        var lastNumber = fields.Number("last_number");
        var octets = fields.Number("octets");
        var specialUse = fields.TextOrNull("special_use");
        var ownUidsFrom = fields.Number("own_uids_from");
        return row =>
        {
            var image = new FolderImage(
                new((int)id(row)), name(row), new((uint)uidValidity(row)), new((uint)uidNext(row)),
                new(highestModSeq(row)), octets(row), specialUse(row))
            {
                OwnUidsFrom = new((uint)ownUidsFrom(row)),
            };
            return (image, lastNumber(row));
        };
    }

    private static Func<ISqlRow, (MessageEntry, string?)> DeclareEntry(SqlFields fields)
    {
        var number = fields.Number("number");
        var body = fields.Number("body");
        var octets = fields.Number("octets");
        var wireOctets = fields.Number("wire_octets");
        var traits = fields.Number("traits");
        var importedId = fields.TextOrNull("foreign_unique_id");
        return row =>
        {
            var entry = new MessageEntry(
                new(number(row)), new(body(row)), (uint)octets(row), (uint)wireOctets(row), (MessageTraits)traits(row));
            return (entry, importedId(row));
        };
    }
}
