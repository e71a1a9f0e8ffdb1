using System.Collections.Immutable;
using MailCluster.Shared;

namespace MailCluster.Actors.Storage;

/// <summary>Some hundred events of the message trace as they are stored.</summary>
/// <param name="Id">Begins with the time of the block: <see cref="Tracing.TracePacking.IdOf"/>.</param>
/// <param name="Events">How many there are.</param>
/// <param name="Keys">Search keys, made by <see cref="Shared.Tracing.TraceKeys"/>.</param>
/// <param name="Octets">The events as <see cref="Tracing.TracePacking"/> packs them.</param>
public sealed record TraceBlock(long Id, int Events, ReadOnlyMemory<byte> Keys, ReadOnlyMemory<byte> Octets);

public readonly record struct TraceBlockKeys(long Id, int Events, byte[] Keys);

/// <summary>What a mailbox got and gave in a month.</summary>
public readonly record struct MailTraffic(long Received, long ReceivedOctets, long Fetched, long FetchedOctets)
{
    public static MailTraffic operator +(MailTraffic left, MailTraffic right) => new(
        left.Received + right.Received, left.ReceivedOctets + right.ReceivedOctets, left.Fetched + right.Fetched,
        left.FetchedOctets + right.FetchedOctets);

    public MailTraffic Add(MailTraffic more) => this + more;
}

/// <param name="Since">When the message came into the mailbox.</param>
public readonly record struct StoredCopy(MailboxId Mailbox, DateTimeOffset Since);

/// <summary>What the store holds of a message that was accepted, whatever was traced.</summary>
/// <param name="Waiting">Copies on their way to their mailbox.</param>
/// <param name="UnreferencedSince">When the last copy went; null: it has not.</param>
public sealed record StoredMessage(
    long Octets, ImmutableArray<StoredCopy> Copies, ImmutableArray<SpoolRow> Waiting,
    DateTimeOffset? UnreferencedSince);

/// <summary>The message trace and the traffic of mailboxes, of all nodes.</summary>
public interface ITraceStore
{
    /// <summary>
    /// Durable when the task completes. A block whose id is there already is that block, which has grown since.
    /// </summary>
    /// <param name="month">Such as 202612.</param>
    /// <param name="traffic">Counts to add, each mailbox once; of mailboxes that are gone nothing is noted.</param>
    /// <exception cref="StoreUnavailableException">Nothing, or all of it, was written.</exception>
    Task WriteAsync(
        ImmutableArray<TraceBlock> blocks, int month, ImmutableArray<KeyValuePair<long, MailTraffic>> traffic,
        CancellationToken cancellationToken);

    /// <summary>
    /// Those with ids from <paramref name="from"/> on and below <paramref name="before"/>, the newest first.
    /// </summary>
    ValueTask<ImmutableArray<TraceBlockKeys>> ListAsync(
        long from, long before, int limit, CancellationToken cancellationToken);

    /// <summary>Reads blocks in any order; those that have gone meanwhile are left out.</summary>
    ValueTask<ImmutableArray<TraceBlock>> ReadAsync(ImmutableArray<long> ids, CancellationToken cancellationToken);

    /// <summary>
    /// Removes some blocks with ids below <paramref name="before"/>, and the oldest ones as long as those behind them
    /// hold <paramref name="eventsMax"/> events. False: nothing was left to remove.
    /// </summary>
    Task<bool> TrimAsync(long before, long eventsMax, CancellationToken cancellationToken);

    /// <summary>Null: it was never accepted, or its octets are gone, of which the trace knows.</summary>
    ValueTask<StoredMessage?> FindMessageAsync(BodyId message, CancellationToken cancellationToken);
}
