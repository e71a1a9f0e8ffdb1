using System.Net.Sockets;
using MailCluster.Remote.Dns;
using MailCluster.Remote.Routing;
using MailCluster.Shared.Text;

namespace MailCluster.Remote.Autoconfig;

/// <summary>
/// Finds the IMAP server of an address, by autoconfig and SRV records (RFC 6186, RFC 8314 §5.1). It asks only the
/// address's own domain, and no database of a third party.
/// </summary>
/// <param name="ownNames">The names of this host. A domain that is moving here may already announce them.</param>
internal sealed class ImapLocator(GuardedHttp guard, IDnsLookup dns, IEnumerable<string> ownNames)
{
    private const int DocumentBytesMax = 64 * 1024;
    private const int RedirectsMax = 2;

    /// <summary>Each candidate costs a lookup.</summary>
    private const int CandidatesMax = 3;

    private readonly HashSet<string> _ownNames = new(ownNames, StringComparer.OrdinalIgnoreCase);

    /// <summary>The port of the domain's web server. Only tests change it.</summary>
    public int HttpsPort { get; init; } = 443;

    /// <summary>Returns null if the domain announces no server with TLS other than this host.</summary>
    /// <param name="address">An address with a domain.</param>
    public async Task<LocatedServer?> FindAsync(string address, CancellationToken cancellationToken)
    {
        var domain = DomainName.ToAscii(address[(address.LastIndexOf('@') + 1)..]);
        if (KnownProvider.OfDomain(domain) is { } provider)
        {
            return new LocatedServer(provider.ImapHost, LocatedServer.ImplicitTlsPort);
        }

        if (!HostName.IsValid(domain) || Uri.CheckHostName(domain) != UriHostNameType.Dns || !domain.Contains('.'))
        {
            return null;
        }

        using var timeout = guard.StartTimeout();
        using var end = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        using var client = guard.Open(isOfTenant: true);
        client.MaxResponseContentBufferSize = DocumentBytesMax;
        client.DefaultRequestHeaders.UserAgent.Add(new("MailCluster", null));

        // The MX record comes first, because a web host often serves autoconfig for a domain whose mail is elsewhere.
        Task<List<LocatedServer>>[] sources =
        [
            ByExchangerAsync(domain, end.Token),
            ByAutoconfigAsync(client, $"autoconfig.{domain}", "/mail", address, end.Token),
            ByAutoconfigAsync(client, domain, "/.well-known/autoconfig/mail", address, end.Token),
            ByServiceAsync(domain, isImplicitTls: true, end.Token),
            ByServiceAsync(domain, isImplicitTls: false, end.Token),
        ];
        var searches = Array.ConvertAll(sources, source => ChooseAsync(source, end.Token));
        LocatedServer? found = null;
        foreach (var search in searches)
        {
            found ??= await search.ConfigureAwait(false);
        }

        await end.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(searches).ConfigureAwait(false);
        cancellationToken.ThrowIfCancellationRequested();
        return found;
    }

    /// <summary>Returns the first server that is not this host, or null if the search fails or is cancelled.</summary>
    private async Task<LocatedServer?> ChooseAsync(Task<List<LocatedServer>> search, CancellationToken cancel)
    {
        try
        {
            foreach (var server in (await search.ConfigureAwait(false)).Take(CandidatesMax))
            {
                if (!await IsOwnAsync(server.Host, cancel).ConfigureAwait(false))
                {
                    return server;
                }
            }

            return null;
        }
        catch (Exception fault)
            when (fault is HttpRequestException or IOException or OperationCanceledException or UriFormatException)
        {
            return null;
        }
    }

    private async Task<bool> IsOwnAsync(string host, CancellationToken cancel)
    {
        if (_ownNames.Contains(host))
        {
            return true;
        }

        var answer = await dns.AddressesAsync(host, AddressFamily.InterNetwork, cancel)
            .ConfigureAwait(false);
        return answer.Canonical is { } canonical && _ownNames.Contains(canonical);
    }

    private async Task<List<LocatedServer>> ByExchangerAsync(string domain, CancellationToken cancel)
    {
        var answer = await dns.ExchangersAsync(domain, cancel).ConfigureAwait(false);
        if (answer.Status != DnsStatus.Found
            || KnownProvider.OfHost(answer.Records.MinBy(static one => one.Preference).Host) is not { } provider)
        {
            return [];
        }

        return [new(provider.ImapHost, LocatedServer.ImplicitTlsPort) { NeedsConfirmation = true }];
    }

    /// <param name="folder">The path before the file's name.</param>
    private async Task<List<LocatedServer>> ByAutoconfigAsync(
        HttpClient client, string host, string folder, string address, CancellationToken cancel)
    {
        var url = new UriBuilder(Uri.UriSchemeHttps, host, HttpsPort, $"{folder}/config-v1.1.xml")
        {
            Query = $"emailaddress={Uri.EscapeDataString(address)}",
        }.Uri;
        for (var redirects = 0; redirects <= RedirectsMax; redirects++)
        {
            if (url.Scheme != Uri.UriSchemeHttps || guard.FindObstacle(url) is not null)
            {
                break;
            }

            using var response = await client.GetAsync(url, cancel).ConfigureAwait(false);
            if (response.IsSuccessStatusCode)
            {
                var document = await response.Content.ReadAsByteArrayAsync(cancel).ConfigureAwait(false);
                return AutoconfigReader.Read(document, address);
            }

            if ((int)response.StatusCode / 100 != 3 || response.Headers.Location is not { } location)
            {
                break;
            }

            url = new Uri(url, location);
        }

        return [];
    }

    private async Task<List<LocatedServer>> ByServiceAsync(string domain, bool isImplicitTls, CancellationToken cancel)
    {
        var service = isImplicitTls ? "_imaps" : "_imap";
        var answer = await dns.ServicesAsync($"{service}._tcp.{domain}", cancel).ConfigureAwait(false);
        if (answer.Status != DnsStatus.Found)
        {
            return [];
        }

        var candidates =
            from record in answer.Records
            where HostName.IsValid(record.Host) && LocatedServer.IsPortFor(record.Port, isImplicitTls)
            orderby record.Priority, record.Weight descending
            let isInside = $".{record.Host}".EndsWith($".{domain}", StringComparison.Ordinal)
            select new LocatedServer(record.Host, record.Port) { NeedsConfirmation = !isInside };
        List<LocatedServer> reachable = [];
        foreach (var server in candidates.Take(CandidatesMax))
        {
            // The domain may be an internal one, whose records would reveal the names in the host's network.
            var addresses = await guard.FindAllowedAsync(server.Host, cancel).ConfigureAwait(false);
            if (!addresses.IsEmpty)
            {
                reachable.Add(server);
            }
        }

        return reachable;
    }
}
