using System.Collections.Immutable;
using System.Net;
using System.Net.NetworkInformation;
using MailCluster.Remote.Dns;
using MailCluster.Remote.Policy;

namespace MailCluster.Remote.Routing;

/// <summary>The settings of one use of <see cref="GuardedHttp"/>.</summary>
internal abstract record GuardOptions
{
    /// <summary>The internal networks that the URLs of tenants may reach all the same.</summary>
    public ImmutableArray<IPNetwork> AllowedNetworks { get; init; } = [];

    /// <summary>The public networks that they may not reach, such as those of the other nodes.</summary>
    public ImmutableArray<IPNetwork> DeniedNetworks { get; init; } = [];

    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(15);
}

/// <summary>
/// Makes HTTP clients for URLs that tenants choose. Their requests go only to public addresses that are not this
/// machine's. The name is resolved once for each connection, and no redirect is followed.
/// </summary>
/// <param name="trust">Supplies the trusted CAs.</param>
internal sealed class GuardedHttp(
    GuardOptions options, RouteOptions routes, IDnsLookup dns, StsHttpSource trust, TimeProvider time)
{
    /// <summary>Two more ranges of RFC 6890, and the address of Azure's host agent.</summary>
    private static readonly IPNetwork[] Internal =
        [IPNetwork.Parse("192.0.0.0/24"), IPNetwork.Parse("198.18.0.0/15"), IPNetwork.Parse("168.63.129.16/32")];

    /// <summary>Returns why a tenant may not use the URL, as far as is known without DNS, or null.</summary>
    public string? FindObstacle(Uri url) =>
        url.Port is < 1024 and not (80 or 443) ? "Use port 80, 443, or one from 1024."
        : IPAddress.TryParse(url.IdnHost, out var address) && !IsAllowed(address) ? "Use a public address." : null;

    /// <summary>Returns a client for one server. The host's own clients reach any address.</summary>
    public HttpClient Open(bool isOfTenant) => new(new SocketsHttpHandler
    {
        AllowAutoRedirect = false,
        UseCookies = false,
        UseProxy = false,
        PooledConnectionLifetime = TimeSpan.FromMinutes(5),
        MaxResponseHeadersLength = 16,
        MaxResponseDrainSize = 16 * 1024,
        ConnectCallback = isOfTenant ? ConnectAsync : null,
        SslOptions = trust.TlsOptions(),
    })
    {
        Timeout = options.Timeout,
    };

    /// <summary>Opens a TCP connection to an allowed address of the host, for any protocol.</summary>
    /// <exception cref="UnauthorizedAccessException">The host has no such address.</exception>
    /// <exception cref="HttpRequestException">No address accepts the connection.</exception>
    public async ValueTask<Stream> ConnectAsync(
        string host, int port, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var allowed = await FindAllowedAsync(host, cancellationToken).ConfigureAwait(false);
        if (allowed.IsEmpty)
        {
            // One text for both cases, so that a tenant cannot find out which internal names exist.
            throw new UnauthorizedAccessException("The host name has no public address.");
        }

        return await AddressDialer.ConnectAsync(allowed, port, timeout, time, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Returns those addresses of the host that may be reached.</summary>
    public async ValueTask<ImmutableArray<IPAddress>> FindAllowedAsync(string host, CancellationToken cancellationToken)
    {
        var found = await HostAddresses.FindAsync(dns, routes, host, isNamedByOperator: true, cancellationToken)
            .ConfigureAwait(false);
        return found.InOrder.RemoveAll(address => !IsAllowed(address));
    }

    public CancellationTokenSource StartTimeout() => new(options.Timeout, time);

    /// <summary>Describes a failure without quoting the server.</summary>
    public static string Describe(HttpRequestException failure) => failure switch
    {
        { InnerException: UnauthorizedAccessException refused } => refused.Message,
        { HttpRequestError: HttpRequestError.SecureConnectionError } =>
            "The TLS handshake failed. Check the server's certificate.",
        { HttpRequestError: HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError } =>
            "Could not connect.",
        { HttpRequestError: HttpRequestError.ConfigurationLimitExceeded } => "The answer is too large.",
        _ => "The server sent no valid HTTP answer.",
    };

    private static bool IsOwn(IPAddress address)
    {
        try
        {
            return IPGlobalProperties.GetIPGlobalProperties().GetUnicastAddresses()
                .Any(own => own.Address.Equals(address));
        }
        catch (NetworkInformationException)
        {
            // A sandbox may forbid listing addresses.
            return false;
        }
    }

    private bool IsAllowed(IPAddress address) =>
        SpecialNetworks.Plain(address) is var plain && (options.AllowedNetworks.Any(network => network.Contains(plain))
            || (SpecialNetworks.KindOf(plain, new RouteOptions()) is null && !IsOwn(plain)
                && !routes.OwnAddresses.Contains(plain)
                && !options.DeniedNetworks.Concat(Internal).Any(network => network.Contains(plain))));

    private ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellationToken) =>
        ConnectAsync(context.DnsEndPoint.Host, context.DnsEndPoint.Port, options.Timeout, cancellationToken);
}
