namespace MailCluster.Storage.ColdMail.Caches;

/// <summary>Deletes entries of one cache, inside the caller's transaction.</summary>
internal interface ICacheEviction
{
    /// <summary>Takes the locks for a mailbox without waiting. Returns false if it cannot be changed now.</summary>
    ValueTask<bool> TryBeginAsync(ISqlSession session, long mailbox) => new(true);

    /// <summary>Returns those of the bodies that have an entry.</summary>
    ValueTask<long[]> FindAsync(ISqlSession session, long mailbox, long[] bodies);

    ValueTask EvictAsync(ISqlSession session, long mailbox, long[] bodies);
}
