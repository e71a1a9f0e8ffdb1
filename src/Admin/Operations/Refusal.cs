using MailCluster.Actors.Storage;
using MailCluster.Shared.Accounts;

namespace MailCluster.Admin.Operations;

internal enum RefusalKind
{
    Invalid,
    Forbidden,
    NotFound,
    Conflict,

    /// <summary>Too many requests of this kind are running. The caller can retry in a second.</summary>
    Busy,

    /// <summary>The node cannot do the work now. The caller can retry later.</summary>
    Unavailable,
}

/// <summary>Why an operation was not carried out. An operation without a result returns null on success.</summary>
/// <param name="Title">The kind of problem, without a full stop.</param>
/// <param name="Detail">Names the object and says what to do.</param>
internal sealed record Refusal(RefusalKind Kind, string Title, string Detail)
{
    public static Refusal HostOnly { get; } =
        new(RefusalKind.Forbidden, "Permission denied", "Only the administrator of the host can do this.");

    /// <summary>One of <see cref="ErrorCodes"/>, or null if the kind says all that a program needs.</summary>
    public string? Code { get; init; }

    public static Refusal Forbidden(string detail) => new(RefusalKind.Forbidden, "Permission denied", detail);

    public static Refusal Invalid(string what, string detail) =>
        new(RefusalKind.Invalid, $"{what} is not valid", detail);

    public static Refusal NotFound(string what, string name) =>
        new(RefusalKind.NotFound, $"No such {what}", $"There is no {what} {name}.");

    public static Refusal Conflict(string title, string detail) => new(RefusalKind.Conflict, title, detail);

    public static Refusal Exists(string title, string detail) =>
        Conflict(title, detail) with { Code = ErrorCodes.Exists };

    public static Refusal Taken(string title, string detail) =>
        Conflict(title, detail) with { Code = ErrorCodes.NameTaken };

    public static Refusal Full(string title, string detail) =>
        Conflict(title, detail) with { Code = ErrorCodes.LimitReached };

    public static Refusal InUse(string title, string detail) =>
        Conflict(title, detail) with { Code = ErrorCodes.InUse };

    public static Refusal Changed(string title) =>
        Conflict(title, "Try again.") with { Code = ErrorCodes.ConcurrentChange };

    public static Refusal Upgrading(string detail) =>
        Conflict("The cluster is being upgraded", detail) with { Code = ErrorCodes.Upgrading };

    public static Refusal Terminated(string detail) =>
        Conflict("The tenant is terminated", detail) with { Code = ErrorCodes.Terminated };

    /// <summary>A new order must neither get the old customer's mail nor be erased with it.</summary>
    /// <param name="name">The tenant, or the domain or user that belongs to it.</param>
    public static Refusal? IfTerminated(HostLock? state, string name)
    {
        if (state != HostLock.Terminated)
        {
            return null;
        }

        return Terminated($"The name {name} is reserved for a terminated tenant. Undo the termination, or free the "
            + "name by terminating with forGood=true (--for-good on the command line).");
    }

    /// <summary>Translates the result of a store. Returns null if the change was made.</summary>
    /// <param name="conflict">The detail for <see cref="DirectoryChange.Conflict"/>.</param>
    /// <param name="code">The code for that conflict.</param>
    public static Refusal? From(
        DirectoryChange change, string what, string name, string conflict = "Try again.", string? code = null) =>
        change switch
        {
            DirectoryChange.Done => null,
            DirectoryChange.AlreadyExists => Exists($"The {what} exists", $"The {what} {name} already exists."),
            DirectoryChange.NotFound => NotFound(what, name),
            _ => Conflict("The change is not possible", conflict) with { Code = code },
        };
}
