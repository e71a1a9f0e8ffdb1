using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Storage.Stores;

/// <summary>
/// SQL for one mailbox ($1) that works on both engines. PostgreSQL embeds some of these changes in larger statements.
/// </summary>
internal static class MailboxSql
{
    /// <summary>Selects the message count, size and date range. Returns no row if the mailbox does not exist.</summary>
    public const string Totals =
        "SELECT count(m.number), CAST(coalesce(sum(m.octets), 0) AS bigint), min(m.internal_date), "
        + "max(m.internal_date) FROM mailbox b LEFT JOIN message m ON m.mailbox = b.id WHERE b.id = $1 GROUP BY b.id";

    public const string ListFolders =
        "SELECT id, name, uidvalidity, uid_next, highest_modseq, last_number, octets, special_use, own_uids_from "
        + "FROM folder WHERE mailbox = $1 ORDER BY id";

    /// <summary>The <see cref="SqlLookup.Columns"/> of <see cref="ListFolders"/>.</summary>
    public const string FolderTypes = "ntnnnnntn";

    public const string ListTakenNumbers =
        "SELECT number FROM foreign_unique_id WHERE mailbox = $1 AND number IS NOT NULL";

    /// <summary>Lists only the taken numbers that a new message could still be given.</summary>
    public const string ListTakenNumbersAhead =
        ListTakenNumbers + " AND number > (SELECT max(last_number) FROM folder WHERE mailbox = $1)";

    public const string CountInbox = $"SELECT {VisibleFolder.Messages} {OfInbox}";

    /// <summary>
    /// Returns no rows if INBOX has more than $2 messages. Within a folder, numbers increase with UIDs.
    /// </summary>
    public const string ListInbox = ListInboxUnordered + " ORDER BY uid";

    public const string ListInboxUnordered =
        "SELECT number, body, octets, wire_octets, traits, foreign_unique_id FROM message "
        + "WHERE mailbox = $1 AND folder = 1 AND removed IS NULL "
        + $"AND uid < (SELECT CASE WHEN {VisibleFolder.Messages} <= $2 THEN {VisibleFolder.UidNext} ELSE 0 END "
        + $"{OfInbox})";

    public const string RenameFolder = "UPDATE folder SET name = $3 WHERE mailbox = $1 AND id = $2";

    /// <summary>Marks all messages of folder $2 as removed at time $3. They can be restored (decision 31).</summary>
    public const string HideMessages =
        "UPDATE message SET mailbox = -mailbox, removed = $3 WHERE mailbox = $1 AND folder = $2 AND removed IS NULL";

    public const string DeleteMessages = "DELETE FROM message WHERE mailbox = $1 AND folder = $2 AND removed IS NULL";

    public const string ForgetImport = "DELETE FROM import_mark WHERE mailbox = $1 AND source = $2";

    /// <summary>$4 is 1 if no client has opened the folder with these UIDs.</summary>
    public const string ReserveUids =
        "UPDATE folder SET own_uids_from = $3, recent_from = CASE WHEN $4 = 1 THEN 0 ELSE recent_from END "
        + "WHERE mailbox = $1 AND id = $2";

    public const string ShiftUids =
        "UPDATE message SET uid = uid + $3 WHERE mailbox = $1 AND folder = $2 AND removed IS NULL";

    public const string Subscribe = "INSERT INTO subscription (mailbox, name) VALUES ($1, $2) ON CONFLICT DO NOTHING";

    public const string Unsubscribe = "DELETE FROM subscription WHERE mailbox = $1 AND name = $2";

    /// <summary>
    /// Gives keyword bit $2 the name $3. A bit that already has a name is renamed only if that is $4.
    /// </summary>
    public const string InsertKeyword =
        "INSERT INTO keyword (mailbox, id, name) VALUES ($1, $2, $3) "
        + "ON CONFLICT (mailbox, id) DO UPDATE SET name = $3 WHERE keyword.name = $4";

    // INBOX is folder 1 of every mailbox.
    private const string OfInbox = $"FROM {VisibleFolder.Tables} WHERE f.mailbox = $1 AND f.id = 1";

    /// <summary>Reads the row of <see cref="Totals"/>.</summary>
    public static MailboxTotals ReadTotals(ISqlRow row) =>
        new(row.Number(0), row.Number(1), Date(row, 2), Date(row, 3));

    /// <summary>Reads a row of <see cref="ListFolders"/>, all but last_number (column 5).</summary>
    public static FolderImage ReadFolder(ISqlRow row) => new(
        new FolderId((int)row.Number(0)),
        row.Text(1),
        new UidValidity((uint)row.Number(2)),
        new Uid((uint)row.Number(3)),
        new ModSeq(row.Number(4)),
        row.Number(6),
        row.IsNull(7) ? null : row.Text(7))
    {
        OwnUidsFrom = new Uid((uint)row.Number(8)),
    };

    private static DateTimeOffset? Date(ISqlRow row, int column) =>
        row.IsNull(column) ? null : DateTimeOffset.FromUnixTimeMilliseconds(row.Number(column));
}
