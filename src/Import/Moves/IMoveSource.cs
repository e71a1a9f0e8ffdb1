namespace MailCluster.Import.Moves;

/// <summary>The server that "move run" takes mailboxes from. Several mailboxes use it at the same time.</summary>
internal interface IMoveSource
{
    /// <summary>True if <see cref="CloseAsync"/> works. Otherwise the operator closes the old mailboxes.</summary>
    bool CanClose => false;

    /// <summary>Names the mailbox as "import" does, because later passes find their marks by it.</summary>
    /// <exception cref="SourceFault">The address cannot have a mailbox there.</exception>
    string NameOf(string address);

    /// <summary>Says where the mailbox really is. Mailboxes with one place are refused, unless it is null.</summary>
    string? PlaceOf(string address) => null;

    /// <summary>Lists a mailbox for one pass.</summary>
    /// <param name="isInUse">True if the user still works on the old server, so that another pass must follow.</param>
    /// <exception cref="SourceFault">The mailbox cannot be read.</exception>
    Task<SourceMailbox> OpenAsync(ImportReport report, bool isInUse, CancellationToken cancellationToken);

    /// <summary>Stops all changes of the old mailbox, and sends its mail here.</summary>
    Task CloseAsync(string address, CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Undoes <see cref="CloseAsync"/>.</summary>
    Task ReopenAsync(string address, CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Imports scripts and settings. If <see cref="CanClose"/> is true, only the last pass does.</summary>
    Task ImportRestAsync(ImportReport report, CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Adds, renames and removes users as the source has. It runs before the users are selected.</summary>
    Task PrepareAsync(bool finishes, bool isDryRun, CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Carries what has changed during a run with --finish. Returns what it could not carry.</summary>
    Task<List<string>> CompleteAsync() => Task.FromResult<List<string>>([]);
}

/// <param name="Connection">Is disposed of when the folders are no longer needed.</param>
internal sealed record SourceMailbox(IReadOnlyList<SourceFolder> Folders, IDisposable? Connection = null) : IDisposable
{
    /// <summary>The size of each folder by name, if the source can tell without reading the messages.</summary>
    public IReadOnlyDictionary<string, long>? Octets { get; init; }

    /// <summary>True if messages were left for a later pass, so that they must not count as deleted.</summary>
    public bool IsPartial { get; init; }

    public void Dispose() => Connection?.Dispose();
}
