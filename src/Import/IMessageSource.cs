using MailCluster.Import.Acls;
using MailCluster.Shared.Imap;

namespace MailCluster.Import;

/// <summary>One folder of another server's mailbox. It returns messages in the order to import them.</summary>
internal interface IMessageSource
{
    /// <summary>The value that <see cref="SourceMessage.Progress"/> reaches at the end.</summary>
    long Total { get; }

    /// <summary>Names and message counts of the other folders, which this source does not read; for display.</summary>
    IReadOnlyList<string> OtherFolders => [];

    /// <summary>
    /// The folder's UIDVALIDITY on the old server, known after opening; 0 if its UIDs cannot be kept.
    /// </summary>
    uint UidValidity => 0;

    /// <summary>The folder's UIDNEXT on the old server, known after opening; 1 if it is unknown.</summary>
    uint UidNext => 1;

    /// <summary>False if messages may be missing from the listing, for example because the folder changed.</summary>
    bool IsComplete => true;

    /// <summary>The names in the mailbox that exist but are not read as folders. Its first folder has them.</summary>
    IReadOnlyList<UnreadName> UnreadNames => [];

    /// <summary>Says where the mailbox or a linked folder really is, whatever the operator has called it.</summary>
    IReadOnlyList<string> Places => [];

    /// <summary>Describes what the source has dropped or could not read, after it was read.</summary>
    IReadOnlyList<string> Warnings => [];

    /// <summary>
    /// True if the source has UIDs or keywords. If not, inbox messages are stored like new deliveries.
    /// </summary>
    bool HasUidsOrKeywords => false;

    /// <summary>True if reading needs the network. A dry run then uses the sizes that the server reports.</summary>
    bool IsRemote => false;

    /// <summary>Prepares the source. It must be called before the source is read.</summary>
    /// <exception cref="SourceFault">The source cannot be opened.</exception>
    /// <exception cref="FolderFault">The server refuses the folder, or the folder no longer exists.</exception>
    Task OpenAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>
    /// Fetches a batch of messages before they are opened. It is called again if the batch is resent.
    /// </summary>
    /// <exception cref="SourceFault">The server no longer answers.</exception>
    /// <exception cref="FolderFault">The same conditions as for <see cref="OpenAsync"/>.</exception>
    Task FetchAsync(IReadOnlyList<SourceMessage> messages, CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>
    /// Returns a digest that stays the same when the message is moved to another folder, or null if there is none. The
    /// message must have been fetched.
    /// </summary>
    string? IdentityOf(SourceMessage message) => null;

    /// <summary>Returns <see cref="IdentityOf"/> by key, without fetching whole messages.</summary>
    /// <exception cref="SourceFault">The server no longer answers.</exception>
    /// <exception cref="FolderFault">The same conditions as for <see cref="OpenAsync"/>.</exception>
    Task<Dictionary<string, string?>> IdentifyAsync(
        IReadOnlyList<SourceMessage> messages, CancellationToken cancellationToken) =>
        Task.FromResult(messages.ToDictionary(static message => message.Key, IdentityOf));

    /// <summary>Adds the POP3 unique-ids that cost too much to read for the whole folder in every pass.</summary>
    /// <exception cref="SourceFault">The server no longer answers.</exception>
    /// <exception cref="FolderFault">The same conditions as for <see cref="OpenAsync"/>.</exception>
    Task<IReadOnlyList<SourceMessage>> WithUniqueIdsAsync(
        IReadOnlyList<SourceMessage> messages, CancellationToken cancellationToken) => Task.FromResult(messages);

    /// <summary>Returns POP3 unique-ids by key. It may leave out those that the messages have here already.</summary>
    /// <exception cref="SourceFault">The server no longer answers.</exception>
    /// <exception cref="FolderFault">The same conditions as for <see cref="OpenAsync"/>.</exception>
    Task<Dictionary<string, string>> FindUniqueIdsAsync(
        IReadOnlyList<(SourceMessage Message, string IdHere)> messages, CancellationToken cancellationToken) =>
        Task.FromResult(messages.Where(static each => each.Message.Origin.UniqueId is not null)
            .ToDictionary(static each => each.Message.Key, static each => each.Message.Origin.UniqueId!));

    /// <summary>Returns the folder's access control list, or null if the source does not have such lists.</summary>
    /// <exception cref="SourceFault">The server no longer answers.</exception>
    /// <exception cref="FolderFault">The list cannot be read.</exception>
    Task<List<AclEntry>?> ReadAclAsync(CancellationToken cancellationToken) => Task.FromResult<List<AclEntry>?>(null);

    /// <summary>Returns the folder's IMAP METADATA, or null if the source cannot tell.</summary>
    /// <param name="isOfServer">Asks the inbox for the user's server entries instead.</param>
    /// <exception cref="FolderFault">The entries cannot be read.</exception>
    Task<SourceMetadata?> ReadMetadataAsync(bool isOfServer, CancellationToken cancellationToken) =>
        Task.FromResult<SourceMetadata?>(null);

    /// <exception cref="SourceFault">The source cannot be read or has the wrong format.</exception>
    IEnumerable<SourceMessage> Read();
}

/// <summary>All METADATA entries of a folder or of the server.</summary>
internal sealed record SourceMetadata(IEnumerable<Annotation> Entries);

/// <summary>A name that shows no mail, such as an empty mount point. Mail that came from it is never deleted.</summary>
/// <param name="IsParent">True if there are folders below it. Deleting a parent folder leaves such a name.</param>
internal sealed record UnreadName(string Name, bool IsParent = false);

/// <summary>A folder that is known to be unreadable before it is opened.</summary>
internal sealed class UnreadableFolder(string reason) : IMessageSource
{
    public long Total => 0;

    public Task OpenAsync(CancellationToken cancellationToken) => Task.FromException(new FolderFault(reason));

    public IEnumerable<SourceMessage> Read() => [];
}

/// <summary>An error in an import source. The message is shown to the administrator.</summary>
internal sealed class SourceFault(string message, Exception? cause = null) : Exception(message, cause)
{
    /// <summary>The wait that the server asks for, if it throttles the account.</summary>
    public TimeSpan? RetryAfter { get; init; }
}

/// <summary>One folder of a source cannot be read. The import continues with the other folders.</summary>
internal sealed class FolderFault(string message) : Exception(message);
