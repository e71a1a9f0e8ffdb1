using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Amazon.Runtime;
using MailCluster.Actors.Storage;

namespace MailCluster.Objects;

/// <summary>Connects to the endpoint itself, without a proxy, and follows changes of its address.</summary>
internal sealed class S3Connections : HttpClientFactory
{
    private const int ConnectionsMax = 64;

    private readonly X509Certificate2Collection _authorities = [];
    private readonly string _cacheKey;

    /// <exception cref="ObjectStoreException">The file cannot be used.</exception>
    public S3Connections(string? caFile)
    {
        try
        {
            if (caFile is not null)
            {
                _authorities.ImportFromPem(File.ReadAllText(caFile));
                if (_authorities.Count == 0)
                {
                    _ = _authorities.Add(X509CertificateLoader.LoadCertificateFromFile(caFile));
                }
            }
        }
        catch (Exception failure) when (
            failure is IOException or UnauthorizedAccessException or ArgumentException or CryptographicException)
        {
            throw new ObjectStoreException(ObjectFault.Unavailable, failure is CryptographicException
                ? $"Store.Objects.CaFile cannot be used: {caFile} must contain certificates in PEM or DER."
                : $"Store.Objects.CaFile cannot be read: {failure.Message}");
        }

        // The SDK shares one client among all configurations with the same key.
        _cacheKey = string.Join(' ', _authorities.Select(static one => one.Thumbprint).Prepend(nameof(S3Connections)));
    }

    public override HttpClient CreateHttpClient(IClientConfig clientConfig) => new(new Buffering(new SocketsHttpHandler
    {
        UseProxy = false,
        AllowAutoRedirect = false,
        MaxConnectionsPerServer = ConnectionsMax,
        PooledConnectionLifetime = TimeSpan.FromMinutes(5),
        ConnectTimeout = TimeSpan.FromSeconds(10),
        SslOptions = new() { CertificateChainPolicy = _authorities.Count == 0 ? null : PrivateTrust() },
    }))
    {
        Timeout = Timeout.InfiniteTimeSpan,
    };

    public override bool UseSDKHttpClientCaching(IClientConfig clientConfig) => true;

    public override bool DisposeHttpClientsAfterUse(IClientConfig clientConfig) => false;

    public override string GetConfigUniqueString(IClientConfig clientConfig) => _cacheKey;

    private X509ChainPolicy PrivateTrust()
    {
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        policy.CustomTrustStore.AddRange(_authorities);
        policy.ExtraStore.AddRange(_authorities);
        return policy;
    }

    /// <summary>
    /// Reads listings and errors completely before the SDK gets them. Its XML parser reads synchronously, on the thread
    /// that completes socket reads, so it would wait for itself whenever a body arrives after its header.
    /// </summary>
    private sealed class Buffering(HttpMessageHandler inner) : DelegatingHandler(inner)
    {
        /// <summary>A listing of 1,000 objects has less than a tenth of this.</summary>
        private const int XmlOctetsMax = 16 << 20;

        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            var response = await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
            try
            {
                // Objects are always read by range, and are streamed.
                if (request.Method != HttpMethod.Head
                    && !(response.IsSuccessStatusCode && request.Headers.NonValidated.Contains("Range")))
                {
                    await response.Content.LoadIntoBufferAsync(XmlOctetsMax, cancellationToken).ConfigureAwait(false);
                }

                if (response.IsSuccessStatusCode && request.RequestUri?.Query is "?lifecycle" or "?lifecycle=")
                {
                    using var received = response.Content;
                    var rules = await received.ReadAsStringAsync(cancellationToken).ConfigureAwait(false);
                    response.Content = new StringContent(LifecycleXml.Normalize(rules));
                }

                return response;
            }
            catch
            {
                response.Dispose();
                throw;
            }
        }
    }
}
