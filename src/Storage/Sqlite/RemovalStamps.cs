using MailCluster.Actors.Storage;

namespace MailCluster.Storage.Sqlite;

/// <summary>
/// Lets a reader detect that messages it has read ahead may have been removed. Many mailboxes share each counter; a
/// false alarm only costs one more row lookup. Only the writer thread updates the counters, after a commit and before
/// it reports that commit.
/// </summary>
internal sealed class RemovalStamps
{
    private const int Stripes = 1024;

    private readonly long[] _removals = new long[Stripes];
    private long _wholesale;

    public long Of(long mailbox) => Volatile.Read(ref _wholesale)
        + Volatile.Read(ref _removals[mailbox & (Stripes - 1)]);

    public void Committed(CommitUnit unit)
    {
        // A removal always has its own write batch, in which it is the first operation.
        if (unit.Operations is [StoreOperation.DeleteMessages delete, ..])
        {
            ref var removals = ref _removals[delete.Mailbox.Value & (Stripes - 1)];
            Volatile.Write(ref removals, removals + 1);
        }
    }

    /// <summary>Called after a directory change, which may have removed mailboxes.</summary>
    public void CommittedDirectory() => Volatile.Write(ref _wholesale, _wholesale + 1);
}
