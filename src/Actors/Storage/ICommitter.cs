namespace MailCluster.Actors.Storage;

/// <summary>
/// The store writer, which does group commits. It queues write batches in order, writes the complete ones at the head
/// of the queue in one transaction with one sync, and only then ends them (CommitUnit.End). If one write batch makes a
/// transaction fail, the transaction is written again so that only that write batch is refused.
/// </summary>
public interface ICommitter
{
    /// <summary>
    /// Appends the write batch to the commit queue. Returns false if the queue is at its limit of bytes or operations.
    /// Never blocks.
    /// </summary>
    bool TryEnqueue(CommitUnit unit);

    /// <summary>Signals that a queued write batch has received its last contribution. Never blocks.</summary>
    void Completed(CommitUnit unit);
}
