using System.Collections.Immutable;
using MailCluster.Shared;

namespace MailCluster.Actors.Storage;

/// <summary>A domain elsewhere that took no mail at the last attempt.</summary>
/// <param name="Domain">As in <see cref="QueueKey.Domain"/>.</param>
/// <param name="Failures">Failed attempts in a row.</param>
/// <param name="Since">Time of the first of them.</param>
/// <param name="Host">The host that the reason is about; empty: none was found.</param>
/// <param name="Answer">What it said, or why it could not be asked.</param>
public sealed record DomainTrouble(
    string Domain, int Failures, DateTimeOffset Since, DateTimeOffset NextAttempt, string Host, string Answer);

/// <summary>A queue that has something waiting.</summary>
/// <param name="NextAttempt">When its first row is due; rows that are held or given up are not looked at.</param>
public readonly record struct QueueDue(QueueKey Queue, DateTimeOffset NextAttempt);

/// <summary>
/// Reads of what waits for hosts elsewhere; writing goes through the committer. No read takes more than its limit into
/// memory, whatever waits.
/// </summary>
public interface IOutboundStore
{
    /// <summary>
    /// Queues behind <paramref name="after"/> (null: from the first) in the order of shard, domain and tenant, as far
    /// as something waits that is neither held nor given up. A queue with many rows costs no more than one with a
    /// single row.
    /// </summary>
    ValueTask<ImmutableArray<QueueDue>> ListQueuesAsync(
        QueueKey? after, int limit, CancellationToken cancellationToken);

    /// <summary>
    /// The first rows of a queue that are due at <paramref name="until"/>, those that wait longest first. None that is
    /// held or was given up.
    /// </summary>
    ValueTask<ImmutableArray<SpoolRow>> ListDueAsync(
        QueueKey queue, DateTimeOffset until, int limit, CancellationToken cancellationToken);

    /// <summary>
    /// Rows of a domain, of all tenants, that were accepted before a time, are neither held nor given up, and do not
    /// bear the mark; in the order of ids.
    /// </summary>
    ValueTask<ImmutableArray<SpoolRow>> ListLateAsync(
        string domain, DateTimeOffset acceptedBefore, SpoolMarks without, int limit,
        CancellationToken cancellationToken);

    /// <summary>
    /// Rows of one message at all domains that are neither held nor given up: those marked as failed first, then in
    /// the order in which they are due.
    /// </summary>
    ValueTask<ImmutableArray<SpoolRow>> ListCopiesAsync(
        BodyId body, int limit, CancellationToken cancellationToken);

    ValueTask<DomainTrouble?> FindTroubleAsync(string domain, CancellationToken cancellationToken);

    /// <summary>Lists by name, from behind <paramref name="after"/> (null: from the first).</summary>
    ValueTask<ImmutableArray<DomainTrouble>> ListTroublesAsync(
        string? after, int limit, CancellationToken cancellationToken);

    /// <summary>
    /// Recipients elsewhere to which a user has sent in this clock hour, and in it and the 23 before.
    /// </summary>
    ValueTask<(long Hour, long Day)> CountSentAsync(
        AccountId user, DateTimeOffset now, CancellationToken cancellationToken);

    /// <summary>Rows that bear one of these marks; in the order of ids.</summary>
    /// <param name="user">The user who logged in to send them; null: anybody.</param>
    ValueTask<ImmutableArray<SpoolRow>> ListMarkedAsync(
        SpoolMarks marks, string? user, SpoolId after, int limit, CancellationToken cancellationToken);
}
