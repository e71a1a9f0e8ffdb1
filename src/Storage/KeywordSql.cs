using MailCluster.Actors.Storage;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Storage;

/// <summary>
/// The keywords of a mailbox, on both engines. The first 63 are in "keyword" and the others in "more_keyword", where
/// nodes of earlier versions do not find them: those would take an id above 62 for a bit of message.keywords.
/// </summary>
internal static class KeywordSql
{
    /// <summary>A FROM item with the id and the name of every keyword of mailbox $1.</summary>
    public const string All =
        "(SELECT id, name FROM keyword WHERE mailbox = $1 "
        + "UNION ALL SELECT id, name FROM more_keyword WHERE mailbox = $1) k";

    public const string ListNames = $"SELECT name FROM {All} ORDER BY id";

    /// <summary>Removed messages count too, because a restore brings their keywords back.</summary>
    public const string ListMoreInUse =
        "SELECT DISTINCT more_keywords FROM message WHERE mailbox IN ($1, -$1) AND more_keywords IS NOT NULL "
        + "AND EXISTS (SELECT 1 FROM more_keyword WHERE mailbox = $1)";

    private const string InsertMore =
        "INSERT INTO more_keyword (mailbox, id, name) VALUES ($1, $2, $3) "
        + "ON CONFLICT (mailbox, id) DO UPDATE SET name = $3 WHERE more_keyword.name = $4";

    /// <summary>The set to start from before the rows of <see cref="ListMoreInUse"/> are taken out.</summary>
    public static KeywordSet AllMore => KeywordSet.All with { First = 0 };

    /// <summary>The parameters are the mailbox, the id, the name and the name that it replaces.</summary>
    public static string Insert(StoreOperation.InsertKeyword keyword) =>
        keyword.Bit < KeywordSet.FirstCount ? MailboxSql.InsertKeyword : InsertMore;
}
