using System.Collections.Immutable;
using MailCluster.Shared;

namespace MailCluster.Actors.Storage;

/// <summary>A stored block of the message trace, with a few hundred events.</summary>
/// <param name="Id">
/// The id, whose high part is the time of the block. See <see cref="Tracing.TracePacking.IdOf"/>.
/// </param>
/// <param name="Events">The number of events.</param>
/// <param name="Keys">Search keys, made by <see cref="Shared.Tracing.TraceKeys"/>.</param>
/// <param name="Octets">The events as <see cref="Tracing.TracePacking"/> packs them.</param>
public sealed record TraceBlock(long Id, int Events, ReadOnlyMemory<byte> Keys, ReadOnlyMemory<byte> Octets);

public readonly record struct TraceBlockKeys(long Id, int Events, byte[] Keys);

/// <summary>The messages and bytes that a mailbox received, and that clients fetched from it, in one month.</summary>
public readonly record struct MailTraffic(long Received, long ReceivedOctets, long Fetched, long FetchedOctets)
{
    public static MailTraffic operator +(MailTraffic left, MailTraffic right) => new(
        left.Received + right.Received, left.ReceivedOctets + right.ReceivedOctets, left.Fetched + right.Fetched,
        left.FetchedOctets + right.FetchedOctets);

    public MailTraffic Add(MailTraffic more) => this + more;
}

/// <param name="Since">When the message came into the mailbox.</param>
public readonly record struct StoredCopy(MailboxId Mailbox, DateTimeOffset Since);

/// <summary>The current state of an accepted message in the store, independent of the trace.</summary>
/// <param name="Waiting">The copies that are still in the spool.</param>
/// <param name="UnreferencedSince">When the last copy was removed, or null if copies remain.</param>
public sealed record StoredMessage(
    long Octets, ImmutableArray<StoredCopy> Copies, ImmutableArray<SpoolRow> Waiting,
    DateTimeOffset? UnreferencedSince);

/// <summary>Relates the bodies of local copies to the shared body, whose id is the message's queue id.</summary>
internal interface ICopyBodies
{
    /// <summary>Lists the stored copies that are among these bodies or have their source among them.</summary>
    ValueTask<ImmutableArray<(BodyId Copy, BodyId Source)>> ListCopiesAsync(
        IEnumerable<BodyId> bodies, CancellationToken cancellationToken);
}

/// <summary>Stores the message trace and the mailbox traffic counts of all nodes.</summary>
public interface ITraceStore
{
    /// <summary>
    /// Writes blocks and traffic counts, which are durable when the task completes. A block with an existing id is a
    /// longer version of that block and replaces it.
    /// </summary>
    /// <param name="month">The month of the traffic, such as 202612.</param>
    /// <param name="traffic">
    /// The counts to add, one entry per mailbox. Entries for deleted mailboxes are ignored.
    /// </param>
    /// <exception cref="StoreUnavailableException">
    /// The write failed. Either all of it or none of it was written.
    /// </exception>
    Task WriteAsync(
        ImmutableArray<TraceBlock> blocks, int month, ImmutableArray<KeyValuePair<long, MailTraffic>> traffic,
        CancellationToken cancellationToken);

    /// <summary>
    /// Lists the blocks with ids from <paramref name="from"/> up to but not including <paramref name="before"/>, newest
    /// first.
    /// </summary>
    ValueTask<ImmutableArray<TraceBlockKeys>> ListAsync(
        long from, long before, int limit, CancellationToken cancellationToken);

    /// <summary>Reads blocks in any order. Blocks that were deleted in the meantime are omitted.</summary>
    ValueTask<ImmutableArray<TraceBlock>> ReadAsync(ImmutableArray<long> ids, CancellationToken cancellationToken);

    /// <summary>
    /// Deletes a batch of old blocks: those with ids below <paramref name="before"/>, and the oldest ones as long as
    /// the newer ones hold <paramref name="eventsMax"/> events. Returns false if there was nothing to delete.
    /// </summary>
    Task<bool> TrimAsync(long before, long eventsMax, CancellationToken cancellationToken);

    /// <summary>
    /// Looks up a message. Returns null if it was never accepted or its body has been deleted; only the trace knows
    /// about it then.
    /// </summary>
    ValueTask<StoredMessage?> FindMessageAsync(BodyId message, CancellationToken cancellationToken);
}
