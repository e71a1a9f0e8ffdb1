using MailCluster.Shared;

namespace MailCluster.Actors.Storage;

/// <summary>The additional duties of a body store that can seal bodies and keep them as objects.</summary>
internal interface ISealedBodies
{
    /// <summary>A large sealed body keeps this many leading bytes in its row, until it is packed.</summary>
    const int InlineOctets = 16 * 1024;

    /// <summary>True if some bodies may be sealed, so that reading them may need the object store.</summary>
    bool IsInUse { get; }

    /// <summary>Null if chunks are staged in the database.</summary>
    ILocalStaging? Staging { get; }

    /// <inheritdoc cref="SealedBodies.FindPackedAsync"/>
    ValueTask<HashSet<BodyId>> FindPackedAsync(IEnumerable<BodyId> bodies, CancellationToken stop) => new([]);

    /// <inheritdoc cref="SealedBodies.RecordNoticeAsync"/>
    ValueTask<bool> RecordNoticeAsync(MailboxId mailbox, BodyId body, IReadOnlyList<MessageNumber> numbers) =>
        new(true);
}

/// <summary>Stages the chunks of arriving bodies in local files instead of the database.</summary>
internal interface ILocalStaging
{
    ValueTask<CommitOutcome> StageAsync(BodyId body, int sequence, ReadOnlyMemory<byte> chunk);

    /// <inheritdoc cref="SealedBodies.FinishStagingAsync"/>
    ValueTask<bool> FinishAsync(BodyId body, ReadOnlyMemory<byte> head);

    /// <returns>True if the body was only in a local file, so that the database has nothing to discard.</returns>
    bool Discard(BodyId body);
}

internal static class SealedBodies
{
    /// <summary>
    /// Returns true if a body of this size may be an object, so that a read can fail after the first one has succeeded.
    /// The first read of a packed body can fail at any size.
    /// </summary>
    public static bool MayBeObject(this IBodyStore bodies, long octets) =>
        octets > BodyLayout.HeadOctetsMax && bodies is ISealedBodies { IsInUse: true };

    /// <summary>
    /// Returns true if a read failed because the body's loss is confirmed. Only then may a client get something else in
    /// place of the message (invariant I19).
    /// </summary>
    public static bool IsBodyLost(this StoreUnavailableException failure) =>
        failure.InnerException is ObjectStoreException { State: FaultState.Lost };

    /// <summary>
    /// Returns true if the body is lost, or has stayed unreadable while other bodies can be read. Work that only
    /// derives something from the body may then go on without it.
    /// </summary>
    public static bool IsFaultLasting(this StoreUnavailableException failure) =>
        failure.InnerException is ObjectStoreException { State: FaultState.Lasting or FaultState.Lost };

    /// <summary>
    /// Returns true if a read found this body missing or damaged, whether or not its loss is confirmed. Other bodies
    /// are still worth trying.
    /// </summary>
    public static bool IsBodyUnreadable(this StoreUnavailableException failure) =>
        failure.InnerException is ObjectStoreException { Fault: not ObjectFault.Unavailable };

    /// <summary>Returns true if a read failed because the object store is down, while the database works.</summary>
    public static bool IsObjectStoreDown(this StoreUnavailableException failure) =>
        failure.InnerException is ObjectStoreException { Fault: ObjectFault.Unavailable };

    /// <summary>Returns the bodies that are packed, so that even their header needs the object store.</summary>
    /// <exception cref="StoreUnavailableException">The database is unavailable.</exception>
    public static ValueTask<HashSet<BodyId>> FindPackedAsync(
        this IBodyStore store, IEnumerable<BodyId> bodies, CancellationToken cancellationToken) =>
        store is ISealedBodies { IsInUse: true } inUse ? inUse.FindPackedAsync(bodies, cancellationToken) : new([]);

    /// <summary>
    /// Records durably that a client is about to get the <see cref="LostMessage"/> notice in place of these messages.
    /// They then get new ids when their body is repaired.
    /// </summary>
    /// <returns>False if one of the messages is no longer in the mailbox.</returns>
    /// <exception cref="StoreUnavailableException">The notice must not be sent.</exception>
    public static ValueTask<bool> RecordNoticeAsync(
        this IBodyStore store, MailboxId mailbox, BodyId body, IReadOnlyList<MessageNumber> numbers) =>
        store is ISealedBodies recorder ? recorder.RecordNoticeAsync(mailbox, body, numbers) : new(true);

    /// <summary>Reads the byte before an offset, so that a response is not begun if it cannot be completed.</summary>
    /// <exception cref="StoreUnavailableException">The body's object is out of reach.</exception>
    public static async ValueTask RequireAsync(this IBodyStore bodies, BodyId body, long end) =>
        _ = await bodies.ReadAsync(body, end - 1, new byte[1], CancellationToken.None);

    /// <summary>
    /// Makes the locally staged chunks of a body durable, so that any node can commit it. Call it once the head is
    /// final. It does nothing for other bodies.
    /// </summary>
    /// <returns>False if the database is unavailable.</returns>
    public static ValueTask<bool> FinishStagingAsync(this IBodyStore bodies, BodyId body, ReadOnlyMemory<byte> head) =>
        bodies is ISealedBodies { Staging: { } staging } ? staging.FinishAsync(body, head) : new(true);
}
