using MailCluster.Import.Acls;
using MailCluster.Shared.Mailboxes.Folders;
using MailKit;
using MailKit.Net.Imap;

namespace MailCluster.Import.Imap;

/// <summary>
/// An account on the old IMAP server, as the import and its verification read it. Folders are opened read-only, so
/// nothing changes there. Every request passes through <see cref="ImapRetries"/>, so it survives a broken connection
/// and throttling.
/// </summary>
internal sealed class ImapAccount : IDisposable
{
    private readonly ImapServer _server;
    private readonly ImapCredentials _login;
    private readonly ImapPacing _pacing;
    private readonly ImapConnection _connection;
    private readonly ImapRetries _retries;
    private readonly ImapMetadata _metadata;
    private readonly IImapGuard? _guard;

    public ImapAccount(ImapServer server, ImapCredentials login, ImapLimits limits, TimeProvider time)
    {
        _server = server;
        _login = login;
        _pacing = new ImapPacing(time, limits.Guard);
        _guard = limits.Guard;
        _connection = new ImapConnection(server, login, _pacing, limits.Guard);
        _retries = new ImapRetries(server, login, _connection, _pacing, limits, time);
        _metadata = new ImapMetadata(server);
        Time = time;
    }

    /// <summary>Stores a Gmail message once for each of its labels.</summary>
    public bool CopiesLabels { get; init; }

    /// <summary>Lists the public folders (RFC 2342 §5, "shared namespaces") instead of the user's own.</summary>
    public bool IsPublic { get; set; }

    public string User => _login.User;

    public TimeProvider Time { get; }

    /// <inheritdoc cref="ImapConnection.IsGmail"/>
    public bool IsGmail => _connection.IsGmail;

    /// <inheritdoc cref="ImapPacing.Downloads"/>
    public (DateTimeOffset End, long Bytes) Downloads
    {
        get => _pacing.Downloads;
        set => _pacing.Downloads = value;
    }

    public void Dispose()
    {
        _connection.Dispose();
        _metadata.Dispose();
        _pacing.Dispose();
    }

    /// <summary>Lists the folders to import. Of the user's personal folders, the inbox comes first.</summary>
    /// <param name="leftOut">Receives the names of skipped folders: virtual ones, and other people's.</param>
    /// <exception cref="SourceFault">The server is unreachable or refuses the login.</exception>
    public async Task<IReadOnlyList<SourceFolder>> ListAsync(
        Action<string> leftOut, CancellationToken cancellationToken)
    {
        var listing = await AskAsync(client => ListFoldersAsync(client, leftOut, cancellationToken), cancellationToken);
        var listed = listing.Folders;
        GmailLabels? gmail = null;
        if (_connection.IsGmail)
        {
            var paths = listed.Select(static folder => (folder.Path, folder.Attributes));
            gmail = await GmailLabels.ReadAsync(this, paths, cancellationToken);
        }

        if (_connection.IsGmail && !listed.Exists(static folder => folder.IsAllMail))
        {
            leftOut("All Mail (hidden from IMAP in Gmail's settings, so archived mail without a label is missing)");
        }

        string[] places = [];
        if (!IsPublic)
        {
            places = await _server.PlacesOfAsync(User, cancellationToken);
        }

        var unread = listing.UnreadNames.ConvertAll(
            name => new UnreadName(name, listed.Exists(folder => FolderName.IsBelow(folder.Name, name))));

        List<(SourceFolder Folder, bool IsDeclared, bool HasMessages)> candidates = [];
        foreach (var (index, folder) in listed.Index())
        {
            var name = folder.Name;
            if (gmail is not null)
            {
                name = GmailLabels.NameOf(folder.Name, folder.Attributes, listed.Select(static other => other.Name));
            }

            // With CopiesLabels, each label's folder imports all its messages. All Mail still gets only the others.
            var labels = CopiesLabels && !folder.IsAllMail ? null : gmail;
            var count = labels?.CountOf(folder.Path) ?? folder.Count;

            // The first folder carries what is known about the whole account.
            var messages = new ImapFolderSource(this, folder.Path, count)
            {
                Labels = labels,
                Gmail = gmail,
                Places = index == 0 ? places : [],
                UnreadNames = index == 0 ? unread : [],
            };
            candidates.Add(CandidateOf(folder, name, messages));
        }

        return [.. SourceFolder.WithBestUses(candidates), .. listing.RefusedNamespaces];
    }

    /// <summary>
    /// Lists the user's folders for <see cref="ImapFolderSource.OpenWindowAsync"/>, without reading their messages.
    /// Gmail's are ordered by rank, and each still shows all its messages.
    /// </summary>
    /// <exception cref="SourceFault">The server is unreachable or refuses the login.</exception>
    public async Task<IReadOnlyList<SourceFolder>> ListForWindowsAsync(CancellationToken cancellationToken)
    {
        var listing = await AskAsync(
            client => ListFoldersAsync(client, static _ => { }, cancellationToken), cancellationToken);
        var names = listing.Folders.Select(static folder => folder.Name);
        List<(SourceFolder Folder, bool IsDeclared, bool HasMessages)> candidates = [];
        foreach (var folder in listing.Folders.OrderBy(each => IsGmail ? GmailLabels.RankOf(each.Attributes) : 0))
        {
            var name = IsGmail ? GmailLabels.NameOf(folder.Name, folder.Attributes, names) : folder.Name;
            var messages = new ImapFolderSource(this, folder.Path, folder.Count) { Attributes = folder.Attributes };
            candidates.Add(CandidateOf(folder, name, messages));
        }

        return [.. SourceFolder.WithBestUses(candidates), .. listing.RefusedNamespaces];
    }

    /// <inheritdoc cref="ImapRetries.RunAsync"/>
    public Task<T> AskAsync<T>(Func<ImapClient, Task<T>> ask, CancellationToken cancellationToken) =>
        _retries.RunAsync(ask, cancellationToken);

    /// <summary>Opens a folder and runs a read operation on it. The operation is repeated after a reconnect.</summary>
    /// <exception cref="SourceFault">The same conditions as for <see cref="ListAsync"/>.</exception>
    /// <exception cref="FolderFault">The server refuses the folder, or the folder no longer exists.</exception>
    public Task<T> ReadAsync<T>(string path, Func<ImapFolder, Task<T>> read, CancellationToken cancellationToken) =>
        AskAsync(client => OpenAndReadAsync(client, path, read, cancellationToken), cancellationToken);

    /// <inheritdoc cref="IMessageSource.ReadAclAsync"/>
    public Task<List<AclEntry>?> ReadAclAsync(string path, CancellationToken cancellationToken) =>
        AskAsync(client => GetAclAsync(client, path, cancellationToken), cancellationToken);

    /// <summary>Returns the entries of a folder, or else of the server. It is null without METADATA.</summary>
    /// <exception cref="FolderFault">The server refuses the command.</exception>
    public Task<SourceMetadata?> ReadMetadataAsync(string? path, CancellationToken cancellationToken) =>
        AskAsync(client => GetMetadataAsync(client, path, cancellationToken), cancellationToken);

    private static (SourceFolder Folder, bool IsDeclared, bool HasMessages) CandidateOf(
        ReadableFolder folder, string name, ImapFolderSource messages)
    {
        var declaredUse = ImapFolders.SpecialUseOf(folder.Attributes);
        var source = new SourceFolder(name, declaredUse ?? SourceFolder.UseOf(name), folder.IsSubscribed, messages);
        return (source, IsDeclared: declaredUse is not null, HasMessages: messages.Total > 0);
    }

    private static async Task<T> OpenAndReadAsync<T>(
        ImapClient client, string path, Func<ImapFolder, Task<T>> read, CancellationToken cancellationToken)
    {
        try
        {
            var folder = await client.GetFolderAsync(path, cancellationToken);
            if (!folder.IsOpen)
            {
                await folder.OpenAsync(FolderAccess.ReadOnly, cancellationToken);
            }

            return await read((ImapFolder)folder);
        }
        catch (Exception fault) when (ImapRetries.IsRefusal(fault))
        {
            throw new FolderFault($"The old server refused to read the folder: {fault.Message}");
        }
    }

    private Task<FolderListing> ListFoldersAsync(
        ImapClient client, Action<string> leftOut, CancellationToken cancellationToken)
    {
        if (IsPublic)
        {
            return PublicFolderLister.ListAsync(client, cancellationToken);
        }

        var lister = new PersonalFolderLister(client, _connection.IsGmail, leftOut) { Guard = _guard };
        return lister.ListAsync(cancellationToken);
    }

    private async Task<List<AclEntry>?> GetAclAsync(ImapClient client, string path, CancellationToken cancellationToken)
    {
        if (!client.Capabilities.Contains(ImapCapability.Acl))
        {
            return null;
        }

        try
        {
            var folder = await client.GetFolderAsync(path, cancellationToken);
            var entries = await folder.GetAccessControlListAsync(cancellationToken);

            // The owner's own entry is left out. In a public folder, the user is a grantee like any other.
            var grants = entries.Where(entry => IsPublic || !_login.IsUser(entry.Name));
            return [.. grants.Select(static entry => AclEntry.OfImap(entry.Name, entry.Rights.ToString()))];
        }
        catch (Exception fault) when (ImapRetries.IsRefusal(fault))
        {
            throw new FolderFault($"The old server refused GETACL, which needs the right a: {fault.Message}");
        }
    }

    /// <param name="path">Null for the entries of the server.</param>
    private async Task<SourceMetadata?> GetMetadataAsync(
        ImapClient client, string? path, CancellationToken cancellationToken)
    {
        var isOffered = client.Capabilities.Contains(ImapCapability.Metadata)
            || (path is null && client.Capabilities.Contains(ImapCapability.MetadataServer));
        if (!isOffered)
        {
            return null;
        }

        var roots = MetadataRootsOf(path);
        var entries = await _metadata.ReadAsync(_login.ForSecondConnection(), path ?? "", roots, cancellationToken);
        return new SourceMetadata(entries.DistinctBy(static entry => entry.Name));
    }

    private string MetadataRootsOf(string? path)
    {
        if (path is null)
        {
            // The shared entries of the server are not the user's. Dovecot lists none directly below /private.
            return "/private /private/comment /private/vendor";
        }

        return IsPublic ? "/shared" : "/private /shared";
    }
}
