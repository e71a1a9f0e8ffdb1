using MailCluster.Actors.Storage;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Storage.Stores.Mailboxes;

namespace MailCluster.Storage;

/// <summary>
/// SQL for the IMAP keywords of a mailbox, on both engines. The first 63 are in the table "keyword". The others are in
/// "more_keyword", which hides them from nodes of earlier versions: those would mistake an id above 62 for a bit of
/// message.keywords.
/// </summary>
internal static class KeywordSql
{
    /// <summary>A FROM item with the id and the name of every keyword of mailbox $1.</summary>
    public const string All = """
        (SELECT id, name FROM keyword WHERE mailbox = $1
            UNION ALL SELECT id, name FROM more_keyword WHERE mailbox = $1) k
        """;

    public const string ListNames = $"SELECT name FROM {All} ORDER BY id";

    /// <summary>Removed messages count too, because a restore brings their keywords back.</summary>
    public const string ListMoreInUse = """
        SELECT DISTINCT more_keywords FROM message WHERE mailbox IN ($1, -$1) AND more_keywords IS NOT NULL
            AND EXISTS (SELECT 1 FROM more_keyword WHERE mailbox = $1)
        """;

    private const string InsertMore = """
        INSERT INTO more_keyword (mailbox, id, name) VALUES ($1, $2, $3)
        ON CONFLICT (mailbox, id) DO UPDATE SET name = $3 WHERE more_keyword.name = $4
        """;

    /// <summary>
    /// All keywords beyond the first 63. Removing the rows of <see cref="ListMoreInUse"/> from this set leaves the
    /// unused ones.
    /// </summary>
    public static KeywordSet AllMore => KeywordSet.All with { First = 0 };

    /// <summary>The parameters are the mailbox, the id, the name and the name that it replaces.</summary>
    public static string Insert(StoreOperation.InsertKeyword keyword) =>
        keyword.Bit < KeywordSet.FirstCount ? MailboxSql.InsertKeyword : InsertMore;
}
