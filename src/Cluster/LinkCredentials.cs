using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using MailCluster.Remote.Certificates;

namespace MailCluster.Frontend.Cluster;

/// <summary>
/// This node's certificate and the CA for mutual TLS on links. Host names are not verified; the Hello identifies the
/// peer. The files are checked every <see cref="LoadedFiles.CheckInterval"/>. Changed files apply to new links;
/// invalid ones are logged and the previous ones stay in use.
/// </summary>
internal sealed class LinkCredentials : IDisposable
{
    private readonly LinkTlsFiles _files;
    private readonly TimeProvider _time;
    private readonly LoadedFiles<Loaded> _loaded;

    /// <param name="Shown">This node's certificate with its intermediates, as presented to peers.</param>
    private sealed record Loaded(
        X509Certificate2 Own, SslStreamCertificateContext Shown, X509Certificate2Collection Between,
        X509Certificate2Collection Authorities);

    public LinkCredentials(LinkTlsFiles files, LinkDependencies around)
    {
        _files = files;
        _time = around.Time;
        _loaded = new(
            [files.CertificateFile, files.KeyFile, files.CaFile], Load, _time,
            () => LinkLog.CertificateReloaded(around.Log, files.CertificateFile),
            problem => LinkLog.CertificateBroken(around.Log, problem));
    }

    /// <summary>The certificate that new links present.</summary>
    public X509Certificate2 Own => _loaded.Value.Own;

    public CertificateInUse InUse => CertificateInUse.Of(_files.CertificateFile, Own);

    public void Dispose() => _loaded.Dispose();

    /// <summary>Performs the TLS handshake on an outbound connection, with the current certificates.</summary>
    /// <exception cref="LinkFaultException">The peer's certificate is rejected, or the handshake fails.</exception>
    public Task<Stream> DialAsync(Stream plain, string host, CancellationToken cancellationToken)
    {
        var now = _loaded.Value;
        return SecureAsync(plain, now, (tls, judge) => tls.AuthenticateAsClientAsync(
            new SslClientAuthenticationOptions
            {
                TargetHost = host,
                ClientCertificateContext = now.Shown,
                RemoteCertificateValidationCallback = judge,
            },
            cancellationToken));
    }

    /// <summary>Performs the TLS handshake on an inbound connection.</summary>
    /// <exception cref="LinkFaultException">As for <see cref="DialAsync"/>.</exception>
    public Task<Stream> AnswerAsync(Stream plain, CancellationToken cancellationToken)
    {
        var now = _loaded.Value;
        return SecureAsync(plain, now, (tls, judge) => tls.AuthenticateAsServerAsync(
            new SslServerAuthenticationOptions
            {
                ServerCertificateContext = now.Shown,
                ClientCertificateRequired = true,
                RemoteCertificateValidationCallback = judge,
            },
            cancellationToken));
    }

    private async Task<Stream> SecureAsync(
        Stream plain, Loaded now, Func<SslStream, RemoteCertificateValidationCallback, Task> shakeHandsAsync)
    {
        LinkFault? fault = null;
        var tls = new SslStream(plain);
        try
        {
            await shakeHandsAsync(tls, (_, certificate, chain, _) =>
            {
                fault = JudgeOf(certificate as X509Certificate2, chain, now);
                return fault is null;
            }).ConfigureAwait(false);
            return tls;
        }
        catch (Exception failure) when (failure is AuthenticationException or IOException)
        {
            throw new LinkFaultException(fault ?? LinkFault.TlsFailed, failure.GetBaseException().Message);
        }
    }

    /// <summary>Returns why a certificate is rejected, or null if it chains to a trusted CA and is valid now.</summary>
    private LinkFault? JudgeOf(X509Certificate2? certificate, X509Chain? sent, Loaded known)
    {
        if (certificate is not { } leaf)
        {
            return LinkFault.CertificateMissing;
        }

        using var chain = new X509Chain();
        chain.ChainPolicy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        chain.ChainPolicy.CustomTrustStore.AddRange(known.Authorities);

        // A peer may present only its leaf. The intermediates then come from this node's certificate or CA file.
        chain.ChainPolicy.ExtraStore.AddRange(known.Between);
        chain.ChainPolicy.RevocationMode = X509RevocationMode.NoCheck;
        chain.ChainPolicy.DisableCertificateDownloads = true;
        chain.ChainPolicy.VerificationTime = _time.GetUtcNow().LocalDateTime;
        if (sent is not null)
        {
            chain.ChainPolicy.ExtraStore.AddRange(sent.ChainPolicy.ExtraStore);
        }

        if (chain.Build(leaf))
        {
            return null;
        }

        return chain.ChainStatus.All(status => status.Status == X509ChainStatusFlags.NotTimeValid)
            ? LinkFault.CertificateExpired
            : LinkFault.CertificateUntrusted;
    }

    private Loaded Load()
    {
        try
        {
            using var pair = X509Certificate2.CreateFromPemFile(_files.CertificateFile, _files.KeyFile);
            var sent = new X509Certificate2Collection();
            sent.ImportFromPemFile(_files.CertificateFile);
            var authorities = new X509Certificate2Collection();
            authorities.ImportFromPemFile(_files.CaFile);
            // Re-import the certificate: not every TLS back end can use the key that CreateFromPemFile returns.
            var leaf = X509CertificateLoader.LoadPkcs12(pair.Export(X509ContentType.Pkcs12), null);
            var loaded = new Loaded(
                leaf, SslStreamCertificateContext.Create(leaf, sent, offline: true), sent, authorities);
            if (JudgeOf(leaf, null, loaded) is { } fault)
            {
                throw new CertificateException(
                    $"Cannot use the certificate {_files.CertificateFile} with the CA {_files.CaFile} for cluster "
                    + $"links. Other nodes would refuse this node: {LinkFaults.TextOf(fault)}.");
            }

            return loaded;
        }
        catch (Exception e) when (
            e is CryptographicException or IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new CertificateException(
                $"Cannot use the certificate {_files.CertificateFile} with the key {_files.KeyFile} and the CA "
                + $"{_files.CaFile} for cluster links: {e.Message}", e);
        }
    }
}
