using System.Net.Sockets;
using MailCluster.Shared.Mailboxes.Folders;
using MailKit;
using MailKit.Net.Imap;
using MailKit.Security;

namespace MailCluster.Frontend.Import.Imap;

/// <summary>
/// An account of a running server. Nothing is changed there: folders are opened to be read only. When the connection
/// breaks, what was asked for is asked again on a new one, for a minute.
/// </summary>
internal sealed class ImapAccount(ImapServer server, string user, string password, TimeProvider time) : IDisposable
{
    private const FolderAttributes Unreadable = FolderAttributes.NoSelect | FolderAttributes.NonExistent;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(5);

    private ImapClient? _client;
    private bool _hasLoggedIn;

    public string User => user;

    public TimeProvider Time => time;

    public void Dispose() => _client?.Dispose();

    /// <summary>The user's own folders, the inbox first.</summary>
    /// <param name="leftOut">Is told the names of those that cannot be read or show messages of others.</param>
    /// <exception cref="SourceFault">The server cannot be asked, or does not let the user in.</exception>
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
                    if ((folder.Attributes & FolderAttributes.Flagged) != 0)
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

    /// <summary>Reads in a folder; perhaps more than once.</summary>
    /// <exception cref="SourceFault">As of <see cref="ListAsync"/>.</exception>
    /// <exception cref="FolderFault">The server refuses, or the folder is gone.</exception>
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

    /// <summary>For the progress only. 0: the server does not say; it may open the folder all the same.</summary>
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

        // Courier has all folders below INBOX.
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
            catch (Exception fault) when (_hasLoggedIn && time.GetElapsedTime(since) < Patience
                && (IsOfConnection(fault) || fault is AuthenticationException))
            {
                // A server that is started again may take connections before it knows its users.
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
#pragma warning disable CA5359 // --insecure asks for it: old servers have certificates that nobody can check
            _client.ServerCertificateValidationCallback = static (_, _, _, _) => true;
#pragma warning restore CA5359
        }

        await _client.ConnectAsync(server.Host, server.Port, server.Security, cancellationToken);
        await _client.AuthenticateAsync(user, password, cancellationToken);
        if (_client.Capabilities.HasFlag(ImapCapabilities.UTF8Accept))
        {
            // Otherwise a server may send headers in UTF-8 in a form that has lost some of them.
            await _client.EnableUTF8Async(cancellationToken);
        }

        _hasLoggedIn = true;
        return _client;
    }
}
