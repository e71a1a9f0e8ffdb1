using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;

namespace MailCluster.Remote.Dns;

public enum DnsStatus
{
    Found,

    /// <summary>The name exists without records of this type (NODATA).</summary>
    NoRecords,

    /// <summary>NXDOMAIN.</summary>
    NoSuchName,

    /// <summary>A temporary failure: SERVFAIL, REFUSED or a timeout.</summary>
    Unavailable,
}

/// <param name="Records">Empty unless the status is Found.</param>
/// <param name="IsAuthentic">The resolver has validated the answer with DNSSEC (the AD bit, RFC 4035 §3.2.3).</param>
/// <param name="Lifetime">How long the answer may be cached.</param>
public readonly record struct DnsAnswer<T>(
    DnsStatus Status, ImmutableArray<T> Records, bool IsAuthentic, TimeSpan Lifetime)
{
    /// <summary>The name at the end of the CNAME chain, or null if the queried name is not an alias.</summary>
    public string? Canonical { get; init; }
}

/// <param name="Preference">Lower values are preferred (RFC 5321 §5.1).</param>
/// <param name="Host">Empty for a null MX (RFC 7505).</param>
public readonly record struct MailExchanger(int Preference, string Host);

/// <summary>An SRV record (RFC 2782).</summary>
/// <param name="Priority">Lower values are preferred.</param>
/// <param name="Host">Empty if the domain does not offer the service.</param>
public readonly record struct ServiceHost(int Priority, int Weight, int Port, string Host);

/// <summary>A TLSA record (RFC 6698 §2.1).</summary>
public sealed record TlsaRecord(byte Usage, byte Selector, byte MatchingType, ReadOnlyMemory<byte> Association);

/// <summary>
/// Looks up DNS records. Names use A-labels and have no trailing dot; returned names are also in lower case. A server
/// failure is returned as a status and never thrown.
/// </summary>
public interface IDnsLookup
{
    ValueTask<DnsAnswer<MailExchanger>> ExchangersAsync(string name, CancellationToken cancellationToken);

    /// <param name="family">InterNetwork or InterNetworkV6.</param>
    ValueTask<DnsAnswer<IPAddress>> AddressesAsync(
        string name, AddressFamily family, CancellationToken cancellationToken);

    /// <summary>Looks up TXT records and concatenates the strings of each record (RFC 7208 §3.3).</summary>
    ValueTask<DnsAnswer<string>> TextsAsync(string name, CancellationToken cancellationToken);

    /// <summary>Looks up the PTR records of an address.</summary>
    ValueTask<DnsAnswer<string>> NamesAsync(IPAddress address, CancellationToken cancellationToken);

    /// <param name="name">Such as "_imaps._tcp.example.test".</param>
    ValueTask<DnsAnswer<ServiceHost>> ServicesAsync(string name, CancellationToken cancellationToken);

    /// <param name="name">Such as "_25._tcp.mx.example.test".</param>
    ValueTask<DnsAnswer<TlsaRecord>> TlsasAsync(string name, CancellationToken cancellationToken);
}
