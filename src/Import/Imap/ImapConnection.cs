using System.Net.Security;
using MailKit.Net.Imap;

namespace MailCluster.Import.Imap;

/// <summary>The connection of one account to the old IMAP server. It connects and logs in on demand.</summary>
/// <param name="pacing">Counts the downloaded bytes.</param>
internal sealed class ImapConnection(ImapServer server, ImapCredentials login, ImapPacing pacing, IImapGuard? guard)
    : IDisposable
{
    private ImapClient? _client;

    /// <summary>True once a login has succeeded, even if that connection is closed by now.</summary>
    public bool HasLoggedIn { get; private set; }

    /// <summary>True if the server has Gmail's extensions. It is false before the first login.</summary>
    public bool IsGmail { get; private set; }

    public void Dispose() => _client?.Dispose();

    /// <summary>Returns the client that is logged in, or opens a new connection.</summary>
    public async Task<ImapClient> OpenAsync(CancellationToken cancellationToken)
    {
        if (_client is { IsAuthenticated: true })
        {
            return _client;
        }

        Close();
        await login.PrepareAsync(cancellationToken);
        _client = guard is null ? new ImapClient(pacing) : new GuardedClient(pacing, guard);
        _client.CheckCertificateRevocation = false;
        if (!server.IsChecked)
        {
#pragma warning disable CA5359 // requested with --insecure, for old servers whose certificates cannot be verified
            _client.ServerCertificateValidationCallback = static (_, _, _, _) => true;
#pragma warning restore CA5359
        }

        if (guard is null)
        {
            await _client.ConnectAsync(server.Host, server.Port, server.Security, cancellationToken);
            await login.AuthenticateAsync(_client, cancellationToken);
        }
        else
        {
            var stream = await guard.ConnectAsync(cancellationToken);
            await _client.ConnectAsync(stream, server.Host, server.Port, server.Security, cancellationToken);
            await login.AuthenticateOnceAsync(_client, cancellationToken);
            await guard.NoteLoginAsync(cancellationToken);
        }

        IsGmail = _client.Capabilities.Contains(ImapCapability.GMailExt1);
        if (_client.Capabilities.Contains(ImapCapability.UTF8Accept))
        {
            // Otherwise the server may downgrade UTF-8 headers and lose some of their content.
            await _client.EnableAsync(ImapFeatures.UTF8Accept, cancellationToken);
        }

        HasLoggedIn = true;
        return _client;
    }

    public void Close()
    {
        _client?.Dispose();
        _client = null;
    }

    private sealed class GuardedClient(ImapPacing pacing, IImapGuard guard) : ImapClient(pacing)
    {
        /// <summary>MailKit calls this for every new folder that any answer mentions.</summary>
        protected override ImapFolder CreateImapFolder(ImapFolderConstructorArgs args)
        {
            guard.NoteFolder(args.FullName);
            return base.CreateImapFolder(args);
        }

        /// <summary>Verifies certificates without the downloads that a certificate can ask for.</summary>
        protected override SslClientAuthenticationOptions GetSslClientAuthenticationOptions(
            string host, RemoteCertificateValidationCallback remoteCertificateValidationCallback)
        {
            var options = base.GetSslClientAuthenticationOptions(host, remoteCertificateValidationCallback);
            options.CertificateChainPolicy = guard.Tls.CertificateChainPolicy;
            ServerCertificateValidationCallback = guard.Tls.RemoteCertificateValidationCallback;
            return options;
        }
    }
}
