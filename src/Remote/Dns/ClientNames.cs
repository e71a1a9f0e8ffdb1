using System.Net;

namespace MailCluster.Remote.Dns;

/// <summary>The result of the check of a client's host name, as in Sendmail's macro {client_resolve}.</summary>
internal enum ClientNameStatus
{
    /// <summary>The address has no PTR record.</summary>
    None,
    Verified,

    /// <summary>No name in the PTR records resolves to the address.</summary>
    Forged,

    /// <summary>DNS did not answer in time.</summary>
    Unavailable,
}

/// <param name="Reverse">The name in the PTR record, verified or not; null if there is none.</param>
internal readonly record struct ClientName(ClientNameStatus Status, string? Reverse = null)
{
    public string? Verified => Status == ClientNameStatus.Verified ? Reverse : null;
}

/// <summary>Finds the forward-confirmed host name of a client address (the "iprev" check of RFC 8601 §3).</summary>
internal sealed class ClientNames(IDnsLookup dns, DnsOptions options, TimeProvider time)
{
    /// <summary>An address can have any number of PTR records. RFC 7208 §4.6.4 has the same limit.</summary>
    public const int NamesMax = 10;

    /// <summary>Time limit for all queries about one address. It is short because the client is waiting.</summary>
    public static readonly TimeSpan TimeMax = TimeSpan.FromSeconds(5);

    /// <summary>Never throws: a failure is <see cref="ClientNameStatus.Unavailable"/>.</summary>
    public async Task<ClientName> FindAsync(IPAddress client)
    {
        var address = client.IsIPv4MappedToIPv6 ? client.MapToIPv4() : client;
        if (IPAddress.IsLoopback(address) && options.Servers.IsEmpty)
        {
            // The system's resolvers may be on other hosts, which know nothing about this host's loopback addresses.
            return default;
        }

        using var limit = new CancellationTokenSource(TimeMax, time);
        try
        {
            return await VerifyAsync(new IPAddress(address.GetAddressBytes()), limit.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            return new(ClientNameStatus.Unavailable);
        }
    }

    /// <summary>Rejects names that look like IP addresses, which would mislead a filter (RFC 1123 §2.1).</summary>
    private static bool IsHostName(string name) =>
        HostName.IsValid(name) && name.AsSpan(name.LastIndexOf('.') + 1).ContainsAnyExceptInRange('0', '9');

    private async Task<ClientName> VerifyAsync(IPAddress address, CancellationToken cancellationToken)
    {
        var reverse = await dns.NamesAsync(address, cancellationToken).ConfigureAwait(false);
        if (reverse.Status != DnsStatus.Found)
        {
            return new(reverse.Status == DnsStatus.Unavailable ? ClientNameStatus.Unavailable : ClientNameStatus.None);
        }

        var result = default(ClientName);
        foreach (var name in reverse.Records.Where(IsHostName).Take(NamesMax))
        {
            var forward = await dns.AddressesAsync(name, address.AddressFamily, cancellationToken)
                .ConfigureAwait(false);
            if (forward.Status == DnsStatus.Found && forward.Records.Contains(address))
            {
                return new(ClientNameStatus.Verified, name);
            }

            var isUnavailable =
                forward.Status == DnsStatus.Unavailable || result.Status == ClientNameStatus.Unavailable;
            result = new(
                isUnavailable ? ClientNameStatus.Unavailable : ClientNameStatus.Forged, result.Reverse ?? name);
        }

        return result;
    }
}
