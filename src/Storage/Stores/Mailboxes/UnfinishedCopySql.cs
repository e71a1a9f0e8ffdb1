using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Storage.Stores.Mailboxes;

/// <summary>Statements on the table unfinished_copy, for both engines. $1 is the mailbox.</summary>
internal static class UnfinishedCopySql
{
    /// <summary>$2 is the folder and $3 the UID after the last hidden message.</summary>
    public const string Hide = """
        INSERT INTO unfinished_copy (
            mailbox, folder, uid_end, uid_next, highest_modseq, messages, unseen, deleted, recent, wire_octets)
        SELECT mailbox, id, $3, uid_next, highest_modseq, messages, unseen, deleted, recent, wire_octets
        FROM folder WHERE mailbox = $1 AND id = $2
        ON CONFLICT (mailbox) DO UPDATE SET uid_end = $3
        """;

    public const string End = "DELETE FROM unfinished_copy WHERE mailbox = $1";

    /// <summary>One row for each hidden message, or one with a null number if there is none.</summary>
    /// <remarks>
    /// If the folder's UIDNEXT is no longer uid_end, a version that did not know this table has added mail after the
    /// copies. The query then lists no message, so the copies stay, and <see cref="VisibleFolder"/> shows them. The
    /// rollback would otherwise delete that mail with them, and no mail may be lost.
    /// </remarks>
    public static SqlQuery<Row> Find { get; } = SqlQuery.Select<Row>(
        """
        FROM unfinished_copy c
        LEFT JOIN folder f ON f.mailbox = c.mailbox AND f.id = c.folder AND f.uid_next = c.uid_end
        LEFT JOIN message m ON m.mailbox = f.mailbox AND m.folder = f.id AND m.removed IS NULL AND m.uid >= c.uid_next
        WHERE c.mailbox = $1
        """,
        static fields =>
        {
            var folder = fields.Number("c.folder");
            var end = fields.Number("c.uid_end");
            var number = fields.NumberOrNull("m.number");
            var octets = fields.NumberOrNull("m.octets");
            return row => new(new((int)folder(row)), new((uint)end(row)), number(row), octets(row) ?? 0);
        });

    public readonly record struct Row(FolderId Folder, Uid UidEnd, long? Number, long Octets);

    /// <summary>Collects the rows of <see cref="Find"/>.</summary>
    public sealed class Reader
    {
        private readonly List<MessageNumber> _numbers = [];
        private (FolderId Folder, Uid End)? _copy;
        private long _octets;

        public void Add(Row row)
        {
            _copy = (row.Folder, row.UidEnd);
            if (row.Number is { } number)
            {
                _numbers.Add(new MessageNumber(number));
                _octets += row.Octets;
            }
        }

        /// <summary>Null if the mailbox has no unfinished COPY.</summary>
        public UnfinishedCopy? Build() =>
            _copy is var (folder, end) ? new(folder, end, _numbers.ToImmutableArray(), _octets) : null;
    }
}
