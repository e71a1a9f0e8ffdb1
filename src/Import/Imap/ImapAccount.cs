using System.Net.Sockets;
using MailCluster.Shared.Mailboxes.Folders;
using MailKit;
using MailKit.Net.Imap;
using MailKit.Security;

namespace MailCluster.Import.Imap;

/// <summary>
/// An account on the old IMAP server. Folders are opened read-only, so nothing changes there. If the connection breaks,
/// the request is retried on a new connection for up to a minute.
/// </summary>
internal sealed class ImapAccount(ImapServer server, string user, string password, TimeProvider time) : IDisposable
{
    private const FolderAttributes Unreadable = FolderAttributes.NoSelect | FolderAttributes.NonExistent;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(5);

    private ImapClient? _client;
    private bool _hasLoggedIn;

    public string User => user;

    public TimeProvider Time => time;

    public void Dispose() => _client?.Dispose();

    /// <summary>Lists the user's personal folders, with the inbox first.</summary>
    /// <param name="leftOut">Receives the names of skipped folders: virtual ones, and other people's.</param>
    /// <exception cref="SourceFault">The server is unreachable or refuses the login.</exception>
    public Task<IReadOnlyList<SourceFolder>> ListAsync(Action<string> leftOut, CancellationToken cancellationToken) =>
        AskAsync<IReadOnlyList<SourceFolder>>(
            async client =>
            {
                var space = client.PersonalNamespaces.FirstOrDefault() ?? new FolderNamespace('/', "");
                var subscribed = (await client.GetFoldersAsync(space, true, cancellationToken))
                    .Select(static folder => folder.FullName).ToHashSet(StringComparer.Ordinal);
                var folders = new List<(SourceFolder, bool, bool)>();
                foreach (var folder in (await client.GetFoldersAsync(space, false, cancellationToken))
                    .Prepend(client.Inbox!).DistinctBy(static folder => folder.FullName)
                    .OrderBy(folder => folder != client.Inbox)
                    .ThenBy(static folder => folder.FullName, StringComparer.Ordinal))
                {
                    if (folder != client.Inbox && ForeignNamespaceOf(client, folder, space) is { } foreign)
                    {
                        leftOut($"{foreign.Path} (public folders, or those of other users)");
                    }
                    else if ((folder.Attributes & FolderAttributes.Flagged) != 0)
                    {
                        leftOut($"{folder.FullName} (a virtual folder)");
                    }
                    else if ((folder.Attributes & Unreadable) == 0)
                    {
                        var name = folder == client.Inbox ? FolderName.Inbox : NameOf(folder, space);
                        var (declared, count) = (UseOf(folder.Attributes), await CountAsync(folder, cancellationToken));
                        var source = new SourceFolder(
                            name, declared ?? SourceFolder.UseOf(name), subscribed.Contains(folder.FullName),
                            new ImapFolderSource(this, folder.FullName, count));
                        folders.Add((source, declared is not null, count > 0));
                    }
                }

                return SourceFolder.WithBestUses(folders);
            },
            cancellationToken);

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

    /// <summary>
    /// A list of the personal namespace includes the namespaces that lie below its prefix (RFC 2342 §5). A shorter
    /// prefix does not count: Cyrus gives public folders the empty one, beside the personal "INBOX.".
    /// </summary>
    private static FolderNamespace? ForeignNamespaceOf(ImapClient client, IMailFolder folder, FolderNamespace own) =>
        client.SharedNamespaces.Concat(client.OtherNamespaces).FirstOrDefault(other =>
            other.Path.Length > own.Path.Length && (folder.FullName + other.DirectorySeparator)
                .StartsWith(other.Path + other.DirectorySeparator, StringComparison.Ordinal));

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
        fault is CommandException or FolderNotFoundException or FolderNotOpenException;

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
        : (attributes & FolderAttributes.Archive) != 0 ? "\\Archive" : null;

    private static bool IsOfConnection(Exception fault) =>
        fault is IOException or SocketException or TimeoutException or ProtocolException or ServiceNotConnectedException
            or ServiceNotAuthenticatedException;

    private async Task<T> AskAsync<T>(Func<ImapClient, Task<T>> ask, CancellationToken cancellationToken)
    {
        var wait = TimeSpan.FromMilliseconds(100);
        for (var since = time.GetTimestamp(); ;)
        {
            try
            {
                return await ask(await ConnectAsync(cancellationToken));
            }
            catch (Exception fault) when (_hasLoggedIn && time.GetElapsedTime(since) < Timeout
                && (IsOfConnection(fault) || fault is AuthenticationException))
            {
                // Login failures are retried too: a restarting server may accept connections before logins work.
                _client?.Dispose();
                _client = null;
            }
            catch (AuthenticationException fault)
            {
                throw new SourceFault($"{server} refused the login of {user}: {fault.Message}");
            }
            catch (SslHandshakeException)
            {
                throw new SourceFault(
                    $"The certificate of {server} cannot be verified, or that port does not use TLS. Use --insecure to accept any certificate.");
            }
            catch (Exception fault) when (IsOfConnection(fault) || IsRefusal(fault))
            {
                throw new SourceFault(
                    $"{server} cannot be read: {fault.Message}{(_hasLoggedIn ? " Run the import again later; it resumes where it stopped." : "")}");
            }

            await Task.Delay(wait, time, cancellationToken);
            wait = wait * 2 < WaitMax ? wait * 2 : WaitMax;
        }
    }

    private async Task<ImapClient> ConnectAsync(CancellationToken cancellationToken)
    {
        if (_client is { IsAuthenticated: true })
        {
            return _client;
        }

        _client?.Dispose();
        _client = new ImapClient { CheckCertificateRevocation = false };
        if (!server.IsChecked)
        {
#pragma warning disable CA5359 // requested with --insecure, for old servers whose certificates cannot be verified
            _client.ServerCertificateValidationCallback = static (_, _, _, _) => true;
#pragma warning restore CA5359
        }

        await _client.ConnectAsync(server.Host, server.Port, server.Security, cancellationToken);
        await _client.AuthenticateAsync(user, password, cancellationToken);
        if (_client.Capabilities.HasFlag(ImapCapabilities.UTF8Accept))
        {
            // Otherwise the server may downgrade UTF-8 headers and lose some of their content.
            await _client.EnableUTF8Async(cancellationToken);
        }

        _hasLoggedIn = true;
        return _client;
    }
}
