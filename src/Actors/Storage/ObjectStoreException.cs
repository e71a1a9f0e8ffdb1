namespace MailCluster.Actors.Storage;

internal enum ObjectFault
{
    /// <summary>The object store is unreachable, too slow, or refuses the request.</summary>
    Unavailable,
    Missing,
    Damaged,
}

/// <summary>How certain it is that a missing or damaged body is lost (invariant I19).</summary>
internal enum FaultState
{
    /// <summary>The object store has answered so, but its next answer may be right again.</summary>
    Suspected,

    /// <summary>Checks have found the same fault for a minute or more, with an otherwise healthy bucket.</summary>
    Lasting,

    /// <summary>The loss is confirmed, or the fault is in the database.</summary>
    Lost,
}

/// <summary>
/// An object cannot be read or written. Readers of bodies get it inside a <see cref="StoreUnavailableException"/>.
/// </summary>
internal sealed class ObjectStoreException(ObjectFault fault, string message, Exception? inner = null)
    : Exception(message, inner)
{
    public ObjectFault Fault => fault;

    /// <summary>The name of the object or pack that is missing or damaged. It is empty for any other fault.</summary>
    public string Place { get; init; } = "";

    public FaultState State { get; init; }

    /// <summary>The server gave an error for an object that may be intact. Only an operator calls it lost.</summary>
    public bool IsRefusal { get; init; }

    /// <summary>Describes a missing or damaged object, which is not lost until that is confirmed.</summary>
    public static ObjectStoreException OfObject(
        ObjectFault fault, string name, string message, Exception? inner = null) =>
        new(fault, message, inner) { Place = name };

    /// <summary>Describes missing or damaged rows. The database is the truth, so they need no confirmation.</summary>
    public static ObjectStoreException OfDatabase(ObjectFault fault, string message, Exception? inner = null) =>
        new(fault, message, inner) { State = FaultState.Lost };
}
