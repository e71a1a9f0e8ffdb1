using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Storage.Stores;

/// <summary>Statements on the table unfinished_copy, for both engines. $1 is the mailbox.</summary>
internal static class UnfinishedCopySql
{
    /// <summary>$2 is the folder and $3 the UID after the last hidden message.</summary>
    public const string Hide =
        "INSERT INTO unfinished_copy (mailbox, folder, uid_end, uid_next, highest_modseq, messages, unseen, deleted, "
        + "recent, wire_octets) SELECT mailbox, id, $3, uid_next, highest_modseq, messages, unseen, deleted, recent, "
        + "wire_octets FROM folder WHERE mailbox = $1 AND id = $2 ON CONFLICT (mailbox) DO UPDATE SET uid_end = $3";

    public const string End = "DELETE FROM unfinished_copy WHERE mailbox = $1";

    /// <summary>One row for each hidden message, or one with a null number if there is none.</summary>
    public const string Find =
        "SELECT c.folder, c.uid_end, m.number, m.octets FROM unfinished_copy c "
        + "LEFT JOIN folder f ON f.mailbox = c.mailbox AND f.id = c.folder AND f.uid_next = c.uid_end "
        + "LEFT JOIN message m ON m.mailbox = f.mailbox AND m.folder = f.id AND m.removed IS NULL "
        + "AND m.uid >= c.uid_next WHERE c.mailbox = $1";

    /// <summary>Collects the rows of <see cref="Find"/>.</summary>
    public sealed class Reader
    {
        private readonly List<MessageNumber> _numbers = [];
        private (FolderId Folder, Uid End)? _copy;
        private long _octets;

        public void Add(ISqlRow row)
        {
            _copy = (new FolderId((int)row.Number(0)), new Uid((uint)row.Number(1)));
            if (!row.IsNull(2))
            {
                _numbers.Add(new MessageNumber(row.Number(2)));
                _octets += row.Number(3);
            }
        }

        /// <summary>Null if the mailbox has no unfinished COPY.</summary>
        public UnfinishedCopy? Build() =>
            _copy is var (folder, end) ? new(folder, end, _numbers.ToImmutableArray(), _octets) : null;
    }
}
