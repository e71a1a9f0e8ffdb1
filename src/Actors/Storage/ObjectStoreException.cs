namespace MailCluster.Actors.Storage;

internal enum ObjectFault
{
    /// <summary>The object store is unreachable, too slow, or refuses the request.</summary>
    Unavailable,
    Missing,
    Damaged,
}

/// <summary>
/// An object cannot be read or written. Readers of bodies get it inside a <see cref="StoreUnavailableException"/>.
/// </summary>
internal sealed class ObjectStoreException(ObjectFault fault, string message, Exception? inner = null)
    : Exception(message, inner)
{
    public ObjectFault Fault => fault;
}
