using System.Collections.Immutable;
using MailCluster.Shared;
using MailCluster.Shared.Sieve;

namespace MailCluster.Actors.Sieve;

/// <summary>The result of a change to scripts. The comments name the response codes of RFC 5804 §1.3.</summary>
internal enum SieveStatus
{
    Done,

    /// <summary>NONEXISTENT. It is also the result if the owner no longer exists.</summary>
    NotFound,

    /// <summary>ALREADYEXISTS.</summary>
    AlreadyExists,

    /// <summary>ACTIVE: the active script cannot be deleted.</summary>
    Active,

    /// <summary>QUOTA/MAXSIZE.</summary>
    TooLarge,

    /// <summary>QUOTA/MAXSCRIPTS.</summary>
    TooManyScripts,

    /// <summary>QUOTA: the owner's scripts together would be too large.</summary>
    OverQuota,

    /// <summary>The name is not allowed. There is no response code for this.</summary>
    BadName,

    /// <summary>The script is empty or does not compile. There is no response code for this.</summary>
    Invalid,
}

/// <param name="Message">One line for the user, such as "line 3: ...". It is empty on success.</param>
/// <param name="Error">Set if the script does not compile.</param>
internal sealed record SieveOutcome(SieveStatus Status, string Message, SieveError? Error = null)
{
    public static readonly SieveOutcome Done = new(SieveStatus.Done, "");

    public bool IsDone => Status == SieveStatus.Done;
}

internal sealed record SieveScriptInfo(string Name, bool IsActive, long Size, DateTimeOffset Modified);

/// <param name="Content">The bytes exactly as they were stored.</param>
internal sealed record StoredScript(string Name, bool IsActive, byte[] Content, DateTimeOffset Modified)
{
    /// <inheritdoc cref="SieveScript.Persons"/>
    public ImmutableArray<AccountId> Persons { get; init; } = [];
}

/// <summary>
/// Manages Sieve scripts. Names are case-sensitive. A change is durable when its task completes, and reaches all nodes.
/// Every asynchronous member throws <see cref="Storage.StoreUnavailableException"/> (TRYLATER) if the store is down.
/// </summary>
internal interface ISieveScripts
{
    /// <summary>Lists the scripts in name order.</summary>
    ValueTask<ImmutableArray<SieveScriptInfo>> ListAsync(SieveOwner owner, CancellationToken cancellationToken);

    ValueTask<StoredScript?> GetAsync(SieveOwner owner, string name, CancellationToken cancellationToken);

    /// <summary>Compiles and stores a script. A script that replaces the active one is active at once.</summary>
    Task<SieveOutcome> PutAsync(
        SieveOwner owner, string name, ReadOnlyMemory<byte> content, CancellationToken cancellationToken);

    /// <summary>Compiles a script on the caller's thread, without storing it.</summary>
    SieveOutcome Check(SieveOwner owner, ReadOnlySpan<byte> content);

    /// <summary>Makes this script the only active one. A null name deactivates the active script, if any.</summary>
    Task<SieveOutcome> ActivateAsync(SieveOwner owner, string? name, CancellationToken cancellationToken);

    Task<SieveOutcome> DeleteAsync(SieveOwner owner, string name, CancellationToken cancellationToken);

    /// <summary>An active script stays active under its new name.</summary>
    Task<SieveOutcome> RenameAsync(SieveOwner owner, string name, string newName, CancellationToken cancellationToken);

    /// <summary>Checks whether a valid script of this name and size could be stored now.</summary>
    ValueTask<SieveOutcome> HaveSpaceAsync(
        SieveOwner owner, string name, long size, CancellationToken cancellationToken);
}
