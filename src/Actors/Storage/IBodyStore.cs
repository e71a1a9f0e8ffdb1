using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Actors.Storage;

/// <summary>
/// Reads immutable message bodies. Each read is short, and no resources are held between reads. Writes go through the
/// store writer.
/// </summary>
public interface IBodyStore
{
    /// <summary>
    /// Returns a body id that has never been used. It does not block and needs no commit, because ids are reserved in
    /// blocks.
    /// </summary>
    BodyId NextId();

    /// <summary>
    /// Reads from <paramref name="offset"/> into <paramref name="destination"/> and returns the number of bytes read.
    /// The buffer is filled completely except at the end of the body. Beyond the end, the result is 0.
    /// </summary>
    ValueTask<int> ReadAsync(BodyId body, long offset, Memory<byte> destination, CancellationToken cancellationToken);

    /// <summary>
    /// Fills <paramref name="destination"/> from the staged chunks of a body that is not committed yet.
    /// </summary>
    /// <param name="offset">The offset from the start of the first chunk.</param>
    /// <exception cref="StoreUnavailableException">Too few bytes are staged, or the store is unavailable.</exception>
    ValueTask ReadStagedAsync(
        BodyId body, long offset, Memory<byte> destination, CancellationToken cancellationToken);

    /// <summary>
    /// Returns whether any node has committed the body and it has not been deleted since. A body can be committed only
    /// once.
    /// </summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    ValueTask<bool> ExistsAsync(BodyId body, CancellationToken cancellationToken);

    /// <summary>
    /// Announces the download of a large body whose message may have been erased minutes ago. Returns false if the body
    /// is about to be deleted, so that the download could not be finished.
    /// </summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    internal ValueTask<bool> TryHoldAsync(BodyId body, CancellationToken cancellationToken) => new(true);

    /// <summary>
    /// Performs the first read of RETR and TOP. It works like <see cref="ReadAsync"/> at offset 0, but returns -1 if
    /// the message is no longer in its mailbox (STANXPOP3-C0004).
    /// </summary>
    ValueTask<int> ReadMessageAsync(
        MailboxId mailbox, MessageNumber number, BodyId body, Memory<byte> destination,
        CancellationToken cancellationToken);

    /// <summary>
    /// Reads whole messages ahead, back to back, up to the first one that is missing or does not fit. Returns how many
    /// were read, or 0 if the store does not support read-ahead.
    /// </summary>
    ValueTask<int> ReadMessagesAsync(
        MailboxId mailbox, ReadOnlyMemory<MessageEntry> entries, Memory<byte> destination,
        CancellationToken cancellationToken) =>
        ValueTask.FromResult(0);

    /// <summary>
    /// Reads the beginnings of bodies ahead, back to back, without checking that their messages still exist. Returns
    /// how many were read before the first missing one, or 0 if the store does not support read-ahead.
    /// </summary>
    ValueTask<int> ReadBeginningsAsync(
        ReadOnlyMemory<BodyBeginning> beginnings, Memory<byte> destination, CancellationToken cancellationToken) =>
        ValueTask.FromResult(0);

    /// <summary>
    /// A variant of <see cref="ReadBeginningsAsync"/> for a caller that only sends the bytes and reads on. The caller
    /// may be resumed on the store's thread, so it must not block.
    /// </summary>
    ValueTask<int> ReadToSendAsync(
        ReadOnlyMemory<BodyBeginning> beginnings, Memory<byte> destination, CancellationToken cancellationToken) =>
        ReadBeginningsAsync(beginnings, destination, cancellationToken);

    /// <summary>
    /// Returns a stamp that changes before any removal from the mailbox is acknowledged. If it is the same as before a
    /// call of <see cref="ReadMessagesAsync"/>, all messages read by that call are still in the mailbox. It may also
    /// change when nothing was removed.
    /// </summary>
    long RemovalStamp(MailboxId mailbox) => 0;
}

/// <param name="Octets">The number of bytes to read; at most the size of the body.</param>
public readonly record struct BodyBeginning(BodyId Body, int Octets)
{
    /// <summary>The number of bytes to skip in the destination before this body.</summary>
    public int Gap { get; init; }
}
