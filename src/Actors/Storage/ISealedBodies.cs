using MailCluster.Shared;

namespace MailCluster.Actors.Storage;

/// <summary>The additional duties of a body store that can seal bodies and keep them as objects.</summary>
internal interface ISealedBodies
{
    /// <summary>A large sealed body keeps this many leading bytes in its row, where they need no object.</summary>
    const int InlineOctets = 16 * 1024;

    /// <summary>True if some bodies may be sealed, so that only their first part is certain to be readable.</summary>
    bool IsInUse { get; }

    /// <summary>Null if chunks are staged in the database.</summary>
    ILocalStaging? Staging { get; }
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
    /// <summary>Returns true if a body of this size may be an object, which can be out of reach.</summary>
    public static bool MayBeObject(this IBodyStore bodies, long octets) =>
        octets > BodyLayout.HeadOctetsMax && bodies is ISealedBodies { IsInUse: true };

    /// <summary>Returns true if a read failed because the body is missing or damaged, so a retry cannot help.</summary>
    public static bool IsBodyLost(this StoreUnavailableException failure) =>
        failure.InnerException is ObjectStoreException { Fault: not ObjectFault.Unavailable };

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
