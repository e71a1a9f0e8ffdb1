using System.Globalization;
using System.Net.Sockets;
using MailCluster.Import.Acls;
using MailCluster.Remote.OAuth;
using MailCluster.Shared.Mailboxes.Folders;
using MailKit;
using MailKit.Net.Imap;
using MailKit.Security;

namespace MailCluster.Import.Imap;

/// <summary>
/// An account on the old IMAP server. Folders are opened read-only, so nothing changes there. If the connection breaks,
/// the request is retried on a new connection for up to a minute. If the server throttles it, it waits.
/// </summary>
internal sealed class ImapAccount(ImapServer server, string user, string password, TimeProvider time) : IDisposable
{
    private const FolderAttributes Unreadable = FolderAttributes.NoSelect | FolderAttributes.NonExistent;

    /// <summary>These folders only show the messages of other folders (RFC 6154 §2, RFC 8457 §3).</summary>
    private const FolderAttributes Virtual = FolderAttributes.Flagged | FolderAttributes.Important;

    private const string Resume = " Run the import again later; it resumes where it stopped.";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(5);

    private readonly ImapPacing _pacing = new(time);
    private readonly ImapMetadata _metadata = new(server);

    /// <summary>The names in the last listing that are not read as folders.</summary>
    private readonly List<string> _unread = [];

    /// <summary>The namespaces that the server has refused to list.</summary>
    private readonly List<SourceFolder> _refused = [];

    private ImapClient? _client;
    private bool _hasLoggedIn;
    private bool _isGmail;
    private string? _token;
    private SaslMechanism? _tokenLogin;
    private string? _refusedToken;

    /// <summary>If set, the login uses OAuth instead of the password.</summary>
    public IAccessTokens? Tokens { get; init; }

    public ImapLimits Limits { get; init; } = new();

    /// <summary>Stores a Gmail message once for each of its labels.</summary>
    public bool CopiesLabels { get; init; }

    /// <summary>Lists the public folders (RFC 2342 §5, "shared namespaces") instead of the user's own.</summary>
    public bool IsPublic { get; set; }

    public string User => user;

    public TimeProvider Time => time;

    public void Dispose()
    {
        _client?.Dispose();
        _metadata.Dispose();
        _pacing.Dispose();
    }

    /// <summary>Lists the user's personal folders, with the inbox first.</summary>
    /// <param name="leftOut">Receives the names of skipped folders: virtual ones, and other people's.</param>
    /// <exception cref="SourceFault">The server is unreachable or refuses the login.</exception>
    public async Task<IReadOnlyList<SourceFolder>> ListAsync(
        Action<string> leftOut, CancellationToken cancellationToken)
    {
        var listed = await AskAsync(
            client => IsPublic ? ReadPublicListAsync(client, cancellationToken)
                : ReadListAsync(client, leftOut, cancellationToken),
            cancellationToken);
        var gmail = !_isGmail ? null : await GmailLabels.ReadAsync(
            this, listed.Select(static folder => (folder.Path, folder.Attributes)), cancellationToken);
        if (_isGmail && !listed.Exists(static folder => folder.Attributes.HasFlag(FolderAttributes.All)))
        {
            leftOut("All Mail (hidden from IMAP in Gmail's settings, so archived mail without a label is missing)");
        }

        var places = IsPublic ? [] : await server.PlacesOfAsync(user, cancellationToken);
        var unread = _unread.ConvertAll(
            name => new UnreadName(name, listed.Exists(folder => FolderName.IsBelow(folder.Name, name))));
        var folders = SourceFolder.WithBestUses([.. listed.Select((folder, index) =>
        {
            var name = gmail is null ? folder.Name
                : GmailLabels.NameOf(folder.Name, folder.Attributes, listed.Select(static other => other.Name));
            var labels = CopiesLabels && !folder.Attributes.HasFlag(FolderAttributes.All) ? null : gmail;
            var (declared, count) = (UseOf(folder.Attributes), labels?.CountOf(folder.Path) ?? folder.Count);
            var messages = new ImapFolderSource(this, folder.Path, count)
            {
                Labels = labels,
                Gmail = gmail,
                Places = index == 0 ? places : [],
                UnreadNames = index == 0 ? unread : [],
            };
            return (
                new SourceFolder(name, declared ?? SourceFolder.UseOf(name), folder.IsSubscribed, messages),
                declared is not null, count > 0);
        })]);
        return [.. folders, .. _refused];
    }

    /// <summary>Opens a folder and runs a read operation on it. The operation is repeated after a reconnect.</summary>
    /// <exception cref="SourceFault">The same conditions as for <see cref="ListAsync"/>.</exception>
    /// <exception cref="FolderFault">The server refuses the folder, or the folder no longer exists.</exception>
    public Task<T> ReadAsync<T>(string path, Func<ImapFolder, Task<T>> read, CancellationToken cancellationToken) =>
        AskAsync(
            async client =>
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
                catch (Exception fault) when (IsRefusal(fault))
                {
                    throw new FolderFault($"The old server refused to read the folder: {fault.Message}");
                }
            },
            cancellationToken);

    /// <inheritdoc cref="IMessageSource.ReadAclAsync"/>
    public Task<List<AclEntry>?> ReadAclAsync(string path, CancellationToken cancellationToken) =>
        AskAsync<List<AclEntry>?>(
            async client =>
            {
                if (!client.Capabilities.HasFlag(ImapCapabilities.Acl))
                {
                    return null;
                }

                try
                {
                    // A master login is "user*master". In a public folder, the user is a grantee like any other.
                    var folder = await client.GetFolderAsync(path, cancellationToken);
                    return
                    [
                        .. (await folder.GetAccessControlListAsync(cancellationToken))
                            .Where(entry => IsPublic || (entry.Name != user && entry.Name != user.Split('*')[0]))
                            .Select(static entry => AclEntry.OfImap(entry.Name, entry.Rights.ToString())),
                    ];
                }
                catch (Exception fault) when (IsRefusal(fault))
                {
                    throw new FolderFault($"The old server refused GETACL, which needs the right a: {fault.Message}");
                }
            },
            cancellationToken);

    /// <summary>Returns the entries of a folder, or else of the server. It is null without METADATA.</summary>
    /// <exception cref="FolderFault">The server refuses the command.</exception>
    public Task<SourceMetadata?> ReadMetadataAsync(string? path, CancellationToken cancellationToken) =>
        AskAsync<SourceMetadata?>(
            async client =>
            {
                var needed = ImapCapabilities.Metadata | (path is null ? ImapCapabilities.MetadataServer : 0);
                if ((client.Capabilities & needed) == 0)
                {
                    return null;
                }

                // The shared entries of the server are not the user's. Dovecot lists none directly below /private.
                var roots = path is null ? "/private /private/comment /private/vendor"
                    : IsPublic ? "/shared" : "/private /shared";
                _tokenLogin?.Reset();
                var entries = await _metadata.ReadAsync(
                    _tokenLogin ?? new SaslMechanismPlain(user, password), path ?? "", roots, cancellationToken);
                return new(entries.DistinctBy(static entry => entry.Name));
            },
            cancellationToken);

    /// <summary>The prefix is dropped from the names, unless there are several public namespaces.</summary>
    private async Task<List<Listed>> ReadPublicListAsync(ImapClient client, CancellationToken cancellationToken)
    {
        List<Listed> folders = [];
        FolderNamespace[] all = [.. client.PersonalNamespaces, .. client.OtherNamespaces, .. client.SharedNamespaces];
        foreach (var space in client.SharedNamespaces)
        {
            var root = client.SharedNamespaces.Count == 1 ? space : new(space.DirectorySeparator, "");
            var found = await client.GetFoldersAsync(space, false, cancellationToken);
            _unread.AddRange(found.Where(static folder => (folder.Attributes & Unreadable) == FolderAttributes.NoSelect)
                .Select(folder => NameOf(folder, root)));
            foreach (var folder in found
                .Where(folder => folder != client.Inbox && (folder.Attributes & Unreadable) == 0
                    && !Array.Exists(all, other => other.Path.Length > space.Path.Length && IsIn(folder, other)))
                .OrderBy(static folder => folder.FullName, StringComparer.Ordinal))
            {
                folders.Add(new(
                    folder.FullName, NameOf(folder, root), folder.Attributes, IsSubscribed: true,
                    await CountAsync(folder, cancellationToken)));
            }
        }

        return folders.Count > 0 ? folders : throw new SourceFault("The old server shows this user no public folders.");
    }

    private static bool IsIn(IMailFolder folder, FolderNamespace space) => (folder.FullName + space.DirectorySeparator)
        .StartsWith(space.Path + space.DirectorySeparator, StringComparison.Ordinal);

    /// <summary>
    /// A list of the personal namespace includes the namespaces that lie below its prefix (RFC 2342 §5). A shorter
    /// prefix does not count: Cyrus gives public folders the empty one, beside the personal "INBOX.".
    /// </summary>
    private static FolderNamespace? ForeignNamespaceOf(ImapClient client, IMailFolder folder, FolderNamespace own) =>
        client.SharedNamespaces.Concat(client.OtherNamespaces).FirstOrDefault(other =>
            other.Path.Length > own.Path.Length && IsIn(folder, other));

    /// <summary>Returns the message count, or 0 if STATUS is refused. The folder may still be readable.</summary>
    private static async Task<int> CountAsync(IMailFolder folder, CancellationToken cancellationToken)
    {
        try
        {
            await folder.StatusAsync(StatusItems.Count, cancellationToken);
            return folder.Count;
        }
        catch (Exception fault) when (IsRefusal(fault))
        {
            return 0;
        }
    }

    private static bool IsRefusal(Exception fault) =>
        fault is CommandException or FolderNotFoundException or FolderNotOpenException
            && !ImapPacing.IsTemporary(fault);

    private static string NameOf(IMailFolder folder, FolderNamespace space)
    {
        var separator = folder.DirectorySeparator;
        if (separator == '\0')
        {
            return SourceFolder.NameOf([folder.FullName]);
        }

        // Remove the namespace prefix. Courier, for example, puts all folders below INBOX.
        var prefix = space.Path.TrimEnd(separator);
        return SourceFolder.NameOf((prefix.Length > 0 && folder.FullName.StartsWith(
            prefix + separator, StringComparison.OrdinalIgnoreCase)
            ? folder.FullName[(prefix.Length + 1)..] : folder.FullName).Split(separator));
    }

    private static string? UseOf(FolderAttributes attributes) =>
        (attributes & FolderAttributes.Sent) != 0 ? "\\Sent"
        : (attributes & FolderAttributes.Drafts) != 0 ? "\\Drafts"
        : (attributes & FolderAttributes.Trash) != 0 ? "\\Trash"
        : (attributes & FolderAttributes.Junk) != 0 ? "\\Junk"
        : (attributes & (FolderAttributes.Archive | FolderAttributes.All)) != 0 ? "\\Archive" : null;

    private static bool IsOfConnection(Exception fault) =>
        fault is IOException or SocketException or TimeoutException or ProtocolException or ServiceNotConnectedException
            or ServiceNotAuthenticatedException;

    /// <summary>Dovecot can show the same folders under a second prefix (alias_for).</summary>
    private static async Task<bool> IsAliasAsync(
        ILookup<string, IMailFolder> first, ILookup<string, IMailFolder> other, CancellationToken cancellationToken)
    {
        const StatusItems Items = StatusItems.Count | StatusItems.UidValidity | StatusItems.UidNext;
        if (first.Count != other.Count || !first.All(same => other.Contains(same.Key)))
        {
            return false;
        }

        foreach (var (one, two) in first.Select(same => (same.First(), other[same.Key].First())))
        {
            await one.StatusAsync(Items, cancellationToken);
            await two.StatusAsync(Items, cancellationToken);
            if (one.UidValidity == 0
                || (one.UidValidity, one.UidNext?.Id, one.Count) != (two.UidValidity, two.UidNext?.Id, two.Count))
            {
                return false;
            }
        }

        return first.Count > 0;
    }

    /// <summary>Lists all personal namespaces. Only the first loses its prefix.</summary>
    private async Task<List<Listed>> ReadListAsync(
        ImapClient client, Action<string> leftOut, CancellationToken cancellationToken)
    {
        var spaces = client.PersonalNamespaces.DefaultIfEmpty(new FolderNamespace('/', "")).ToList();
        List<(IMailFolder Folder, FolderNamespace Space)> found = [(client.Inbox!, spaces[0])];
        HashSet<string> subscribed = [];
        _unread.Clear();
        _refused.Clear();
        foreach (var (index, space) in spaces.Index())
        {
            var prefix = SourceFolder.NameOf(space.Path.Split(space.DirectorySeparator));
            try
            {
                subscribed.UnionWith(
                    (await client.GetFoldersAsync(space, true, cancellationToken)).Select(static one => one.FullName));
                var own = await client.GetFoldersAsync(space, false, cancellationToken);
                var earlier = ByName(found.Select(static each => each.Folder).Except(own), spaces[0]);
                if (await IsAliasAsync(earlier, ByName(own, space), cancellationToken))
                {
                    leftOut($"{space.Path} (another name for the same folders)");
                    found.RemoveAll(each => each.Folder != client.Inbox && own.Contains(each.Folder));
                    continue;
                }

                found.AddRange(own.Select(folder => (folder, space)));
                _unread.AddRange(index > 0 && own.Count == 0 ? [prefix] : []);
            }
            catch (Exception fault) when (index > 0 && IsRefusal(fault))
            {
                _refused.Add(new(
                    prefix, null, false, new UnreadableFolder($"The namespace cannot be listed: {fault.Message}")));
            }
        }

        return await SelectAsync(client, found, subscribed, leftOut, cancellationToken);

        static ILookup<string, IMailFolder> ByName(IEnumerable<IMailFolder> folders, FolderNamespace space) => folders
            .Where(folder => (folder.Attributes & Unreadable) == 0 && NameOf(folder, space) != FolderName.Inbox)
            .ToLookup(folder => NameOf(folder, space));
    }

    private async Task<List<Listed>> SelectAsync(
        ImapClient client, List<(IMailFolder Folder, FolderNamespace Space)> found, HashSet<string> subscribed,
        Action<string> leftOut, CancellationToken cancellationToken)
    {
        List<Listed> folders = [];
        foreach (var (folder, space) in found.DistinctBy(static each => each.Folder.FullName)
            .OrderBy(each => each.Folder != client.Inbox)
            .ThenBy(static each => each.Folder.FullName, StringComparer.Ordinal))
        {
            var isInbox = folder == client.Inbox;
            var name = isInbox ? FolderName.Inbox : NameOf(folder, found[0].Space);
            if (!isInbox && ForeignNamespaceOf(client, folder, space) is { } foreign)
            {
                leftOut($"{foreign.Path} (public folders, or those of other users)");
            }
            else if ((folder.Attributes & (_isGmail ? Virtual : Virtual | FolderAttributes.All)) != 0)
            {
                leftOut($"{folder.FullName} (a virtual folder)");
            }
            else if ((folder.Attributes & Unreadable) == 0 || isInbox)
            {
                folders.Add(new(
                    folder.FullName, name, folder.Attributes | (isInbox ? FolderAttributes.Inbox : 0),
                    subscribed.Contains(folder.FullName), await CountAsync(folder, cancellationToken)));
                continue;
            }

            _unread.AddRange(folder.Attributes.HasFlag(FolderAttributes.NonExistent) ? [] : [name]);
        }

        // A list with a prefix does not show the namespaces beside it.
        foreach (var other in found[0].Space.Path.Length > 0 ? client.SharedNamespaces : [])
        {
            leftOut($"{other.Path} (public folders, or those of other users)".TrimStart());
        }

        return folders;
    }

    /// <summary>Runs a request on the connection. It is repeated after a reconnect or a wait.</summary>
    public async Task<T> AskAsync<T>(Func<ImapClient, Task<T>> ask, CancellationToken cancellationToken)
    {
        var (wait, waited, waits) = (TimeSpan.FromMilliseconds(100), TimeSpan.Zero, 0);
        if (_pacing.DelayFor(Limits.DailyBytes ?? (_isGmail ? ImapLimits.GmailDailyBytes : 0)) is { } rest)
        {
            await PauseAsync(rest, rest, "The daily download limit is reached.", cancellationToken);
        }

        for (long? since = null; ;)
        {
            try
            {
                return await ask(await ConnectAsync(cancellationToken));
            }
            catch (Exception fault) when (ImapPacing.DelayAfter(fault, waits) is { } delay)
            {
                (waited, waits, since) = (waited + delay, waits + 1, null);
                await PauseAsync(delay, waited, fault.Message + ImapPacing.HintFor(fault), cancellationToken);
                continue;
            }
            catch (Exception fault) when (MayRetry(fault, since))
            {
                since ??= time.GetTimestamp();
                _refusedToken = fault is AuthenticationException || ImapPacing.IsTokenExpired(fault) ? _token : null;
                Disconnect();
            }
            catch (AuthenticationException fault)
            {
                throw new SourceFault(
                    $"{server} refused the login of {user}: {fault.Message}{ImapPacing.HintFor(fault)}");
            }
            catch (OAuthException fault)
            {
                throw new SourceFault($"There is no access token for {user}: {fault.Message}");
            }
            catch (SslHandshakeException)
            {
                throw new SourceFault(
                    $"The certificate of {server} cannot be verified, or that port does not use TLS. Use --insecure to accept any certificate.");
            }
            catch (Exception fault) when (IsOfConnection(fault) || IsRefusal(fault) || ImapPacing.IsTemporary(fault))
            {
                throw new SourceFault(
                    $"{server} cannot be read: {fault.Message}{ImapPacing.HintFor(fault)}{(_hasLoggedIn ? Resume : "")}");
            }

            await Task.Delay(wait, time, cancellationToken);
            wait = wait * 2 < WaitMax ? wait * 2 : WaitMax;
        }
    }

    /// <summary>
    /// Login failures are retried too: a restarting server may accept connections before logins work.
    /// </summary>
    /// <param name="since">The time of the request's first failure, or null if this is the first.</param>
    private bool MayRetry(Exception fault, long? since) =>
        (since is not { } first || time.GetElapsedTime(first) < Timeout)
        && (fault is OAuthException { IsTemporary: true } || (_hasLoggedIn && ImapPacing.DelayAfter(fault, 0) is null
            && (IsOfConnection(fault) || fault is AuthenticationException || ImapPacing.IsTokenExpired(fault))));

    /// <param name="total">All waits for this request, including this one.</param>
    private async Task PauseAsync(TimeSpan delay, TimeSpan total, string reason, CancellationToken cancellationToken)
    {
        Disconnect();
        var text = string.Concat($"{user} at {server} is throttled: {reason}".Where(static c => !char.IsControl(c)));
        if (total > Limits.WaitMax)
        {
            throw new SourceFault(text + Resume);
        }

        Limits.Notify?.Invoke(string.Create(
            CultureInfo.InvariantCulture, $"{text} Waiting until {time.GetUtcNow() + delay:yyyy-MM-dd HH:mm:ss} UTC."));
        await Task.Delay(delay, time, cancellationToken);
    }

    private void Disconnect()
    {
        _client?.Dispose();
        _client = null;
    }

    private async Task<ImapClient> ConnectAsync(CancellationToken cancellationToken)
    {
        if (_client is { IsAuthenticated: true })
        {
            return _client;
        }

        Disconnect();
        _token = Tokens is null ? null : await Tokens.GetAsync(_refusedToken, cancellationToken);
        _client = new ImapClient(_pacing) { CheckCertificateRevocation = false };
        if (!server.IsChecked)
        {
#pragma warning disable CA5359 // requested with --insecure, for old servers whose certificates cannot be verified
            _client.ServerCertificateValidationCallback = static (_, _, _, _) => true;
#pragma warning restore CA5359
        }

        await _client.ConnectAsync(server.Host, server.Port, server.Security, cancellationToken);
        await (_token is null ? _client.AuthenticateAsync(user, password, cancellationToken)
            : _client.AuthenticateAsync(_tokenLogin = MechanismFor(_client, _token), cancellationToken));
        _isGmail = _client.Capabilities.HasFlag(ImapCapabilities.GMailExt1);
        if (_client.Capabilities.HasFlag(ImapCapabilities.UTF8Accept))
        {
            // Otherwise the server may downgrade UTF-8 headers and lose some of their content.
            await _client.EnableUTF8Async(cancellationToken);
        }

        _hasLoggedIn = true;
        return _client;
    }

    /// <summary>XOAUTH2 comes first, because both Microsoft 365 and Gmail have it.</summary>
    private SaslMechanism MechanismFor(ImapClient client, string token) =>
        client.AuthenticationMechanisms.Contains("XOAUTH2") ? new SaslMechanismOAuth2(user, token)
        : client.AuthenticationMechanisms.Contains("OAUTHBEARER") ? new SaslMechanismOAuthBearer(user, token)
        : throw new SourceFault($"{server} offers neither XOAUTH2 nor OAUTHBEARER. Log in with a password.");

    /// <summary>A readable folder on the old server.</summary>
    private sealed record Listed(string Path, string Name, FolderAttributes Attributes, bool IsSubscribed, int Count);
}
