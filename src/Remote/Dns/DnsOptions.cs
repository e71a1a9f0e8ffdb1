using System.Collections.Immutable;
using System.Net;

namespace MailCluster.Remote.Dns;

/// <summary>
/// Which resolvers are trusted to validate DNSSEC. Anyone on the network path can forge the AD bit (RFC 4035 §4.9.3).
/// </summary>
public enum DnsTrust
{
    /// <summary>Trust only resolvers on a loopback address.</summary>
    Loopback,

    /// <summary>Trust all resolvers. Use this only if they validate DNSSEC and the path to them is secure.</summary>
    Always,

    /// <summary>Trust no resolver, which disables DANE.</summary>
    Never,
}

/// <summary>The resolvers, timeouts and cache limits for DNS lookups.</summary>
public sealed record DnsOptions
{
    /// <summary>
    /// The resolvers, in the order in which they are tried. The default is empty, which uses the first 3 in
    /// /etc/resolv.conf. That file is read again once a minute.
    /// </summary>
    public ImmutableArray<IPEndPoint> Servers { get; init; } = [];

    /// <summary>
    /// The timeout of one query, 10 ms to 60 s. A truncated UDP response is retried over TCP with the same timeout. The
    /// default is 3 s, because a resolver can need one or two seconds to reach a distant server.
    /// </summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>
    /// How many times each server is tried, 1 to 10. The default is 2, so that one lost datagram does not defer mail.
    /// The longest wait is tries × servers × 2 × <see cref="Timeout"/>.
    /// </summary>
    public int Tries { get; init; } = 2;

    /// <summary>
    /// Sends all queries over TCP. The default is false, because UDP is faster. Enable it where others can spoof
    /// datagrams from the resolver: UDP source ports are reused and can be guessed.
    /// </summary>
    public bool IsTcpOnly { get; init; }

    /// <summary>
    /// The largest UDP response in bytes (EDNS, RFC 6891), 512 to 4096. The default of 1232 avoids IP fragments, which
    /// get lost and can be forged.
    /// </summary>
    public int UdpSize { get; init; } = 1232;

    public DnsTrust Trust { get; init; } = DnsTrust.Loopback;

    /// <summary>
    /// The minimum time that an answer is cached, regardless of its TTL, 0 to 1 h. The default is 10 s, so that records
    /// with a TTL of 0 are not looked up for every message.
    /// </summary>
    public TimeSpan LifetimeMin { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The maximum time that records are cached, 0 to 7 days. The default is 1 day. Without a limit, a TTL of years
    /// would hide a host's new address until a restart.
    /// </summary>
    public TimeSpan LifetimeMax { get; init; } = TimeSpan.FromDays(1);

    /// <summary>
    /// The maximum time that a negative answer is cached, 0 to 3 h (RFC 2308 §5). The default is 15 min, so that mail
    /// flows soon after a zone is corrected.
    /// </summary>
    public TimeSpan NegativeLifetimeMax { get; init; } = TimeSpan.FromMinutes(15);

    /// <summary>
    /// How long a failed lookup is cached, up to 5 min (RFC 9520 §3.2). The default is 5 s, so that a burst of messages
    /// for one domain does not query a failing server once per message.
    /// </summary>
    public TimeSpan FailureLifetime { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The maximum number of cached answers, 2 to 10,000,000. The least recently used are evicted first. The default is
    /// 100,000 (about 50 MB). Each destination domain needs about five.
    /// </summary>
    public int AnswersMax { get; init; } = 100_000;
}
