using System.Collections.Immutable;

namespace MailCluster.Actors.Storage;

/// <param name="Next">The position of the next batch, or null at the end.</param>
/// <param name="Examined">The number of rows that were read.</param>
internal sealed record RetentionBatch(ImmutableArray<RetentionCandidate> Candidates, string? Next, int Examined);

/// <summary>Lets one node apply retention to the mailboxes of all nodes.</summary>
internal interface IRetentionSearch
{
    /// <summary>Finds mailboxes that may hold expired messages, without visiting those that keep them.</summary>
    /// <param name="position">Empty for the first batch.</param>
    ValueTask<RetentionBatch> FindAsync(
        string position, int? presetDays, DateTimeOffset now, int limit, CancellationToken cancellationToken);

    /// <summary>
    /// Runs the operation for a mailbox of another node. It gets a transaction of its own, because a shared commit that
    /// locks several such rows could deadlock with their owner's.
    /// </summary>
    Task RaiseOldestAsync(StoreOperation.RaiseOldest raise, CancellationToken cancellationToken);
}
