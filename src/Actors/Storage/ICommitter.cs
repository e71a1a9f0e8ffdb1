namespace MailCluster.Actors.Storage;

/// <summary>
/// The store writer, which does group commits. It queues units in order, writes the complete ones at the head of the
/// queue in one transaction with one sync, and only then ends them (CommitUnit.End). If one unit makes a batch fail,
/// the batch is written again so that only that unit is refused.
/// </summary>
public interface ICommitter
{
    /// <summary>
    /// Appends the unit to the commit queue. Returns false if the queue is at its limit of bytes or operations. Never
    /// blocks.
    /// </summary>
    bool TryEnqueue(CommitUnit unit);

    /// <summary>Signals that a queued unit has received its last contribution. Never blocks.</summary>
    void Completed(CommitUnit unit);
}
