using System.Collections.Immutable;
using MailCluster.Shared;

namespace MailCluster.Actors.Storage;

/// <summary>The backoff state of a remote domain that accepted no mail at the last attempt.</summary>
/// <param name="Domain">The remote domain, in the same form as <see cref="QueueKey.Domain"/>.</param>
/// <param name="Failures">The number of consecutive failed attempts.</param>
/// <param name="Since">The time of the first of these failures.</param>
/// <param name="Host">The server that the failure refers to, or empty if no server was found.</param>
/// <param name="Answer">The server's reply, or the reason why it could not be reached.</param>
public sealed record DomainTrouble(
    string Domain, int Failures, DateTimeOffset Since, DateTimeOffset NextAttempt, string Host, string Answer);

/// <summary>An outbound queue that is not empty.</summary>
/// <param name="NextAttempt">When its first row is due. Held and given-up rows are ignored.</param>
public readonly record struct QueueDue(QueueKey Queue, DateTimeOffset NextAttempt);

/// <summary>
/// Reads the outbound queue. Writes go through the store writer. No read loads more than its limit into memory, however
/// long the queue is.
/// </summary>
public interface IOutboundStore
{
    /// <summary>
    /// Lists the queues that have a row that is neither held nor given up, ordered by shard, domain and tenant. The
    /// list starts after <paramref name="after"/>, or at the beginning if that is null. The cost does not depend on the
    /// number of rows in a queue.
    /// </summary>
    ValueTask<ImmutableArray<QueueDue>> ListQueuesAsync(
        QueueKey? after, int limit, CancellationToken cancellationToken);

    /// <summary>
    /// Lists the rows of a queue that are due by <paramref name="until"/>, longest waiting first. Held and given-up
    /// rows are omitted.
    /// </summary>
    ValueTask<ImmutableArray<SpoolRow>> ListDueAsync(
        QueueKey queue, DateTimeOffset until, int limit, CancellationToken cancellationToken);

    /// <summary>
    /// Lists a domain's rows, across all tenants, that were accepted before the given time and lack the given mark, in
    /// id order. Held and given-up rows are omitted, and so are waiting forwards that were not due before that time.
    /// </summary>
    ValueTask<ImmutableArray<SpoolRow>> ListLateAsync(
        string domain, DateTimeOffset acceptedBefore, SpoolMarks without, int limit,
        CancellationToken cancellationToken);

    /// <summary>
    /// Lists the rows of one message across all domains: first those marked as failed, then the others in the order in
    /// which they are due. Held and given-up rows are omitted.
    /// </summary>
    ValueTask<ImmutableArray<SpoolRow>> ListCopiesAsync(
        BodyId body, int limit, CancellationToken cancellationToken);

    ValueTask<DomainTrouble?> FindTroubleAsync(string domain, CancellationToken cancellationToken);

    /// <summary>
    /// Lists the domains in backoff by name, starting after <paramref name="after"/>, or at the beginning if that is
    /// null.
    /// </summary>
    ValueTask<ImmutableArray<DomainTrouble>> ListTroublesAsync(
        string? after, int limit, CancellationToken cancellationToken);

    /// <summary>
    /// Counts a user's remote recipients in the current clock hour, and in that hour plus the 23 before it.
    /// </summary>
    ValueTask<(long Hour, long Day)> CountSentAsync(
        AccountId user, DateTimeOffset now, CancellationToken cancellationToken);

    /// <summary>Lists the rows that have any of these marks, in id order.</summary>
    /// <param name="user">The authenticated user who submitted them, or null for any user.</param>
    ValueTask<ImmutableArray<SpoolRow>> ListMarkedAsync(
        SpoolMarks marks, string? user, SpoolId after, int limit, CancellationToken cancellationToken);
}
