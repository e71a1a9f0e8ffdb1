using MailCluster.Actors.Sending;

namespace MailCluster.Remote.Smtp;

/// <summary>
/// The key of the connection pool. Deliveries with equal keys can share a connection, even for different domains. Lists
/// are compared by content, because each DNS lookup creates new instances.
/// </summary>
internal readonly struct HostKey(RemoteHost host, TlsDemand tls) : IEquatable<HostKey>
{
    private readonly RemoteLogin? _login = host.Login;
    private readonly bool _isTlsFromStart = host.IsTlsFromStart;

    /// <summary>The name and port, by which connections to a host are limited.</summary>
    public (string Name, int Port) Endpoint { get; } = (host.Name, host.Port);

    public TlsDemand Tls { get; } = tls;

    public bool UsesOAuth => _login?.Tokens is not null;

    /// <summary>The addresses to connect from, all of which this node has. Null for its default address.</summary>
    public SourcePool? Pool { get; init; }

    /// <summary>Raises the limit on connections to the host. It is not part of the key.</summary>
    public int ConnectionsMax { get; init; }

    public bool Equals(HostKey other) =>
        Endpoint.Port == other.Endpoint.Port && _isTlsFromStart == other._isTlsFromStart
        && string.Equals(Endpoint.Name, other.Endpoint.Name, StringComparison.Ordinal)
        && _login == other._login && Pool == other.Pool && IsSame(Tls, other.Tls);

    public override bool Equals(object? obj) => obj is HostKey other && Equals(other);

    public override int GetHashCode() => Endpoint.GetHashCode();

    private static bool IsSame(TlsDemand one, TlsDemand other) =>
        ReferenceEquals(one, other) || (one, other) switch
        {
            (TlsDemand.Verified a, TlsDemand.Verified b) => a.Names.AsSpan().SequenceEqual(b.Names.AsSpan()),
            (TlsDemand.Dane a, TlsDemand.Dane b) =>
                a.Names.AsSpan().SequenceEqual(b.Names.AsSpan()) && a.Records.Length == b.Records.Length
                && a.Records.Zip(b.Records).All(static pair =>
                    (pair.First.Usage, pair.First.Selector, pair.First.MatchingType)
                        == (pair.Second.Usage, pair.Second.Selector, pair.Second.MatchingType)
                    && pair.First.Association.Span.SequenceEqual(pair.Second.Association.Span)),
            _ => one.Equals(other),
        };
}
