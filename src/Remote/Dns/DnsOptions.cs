using System.Collections.Immutable;
using System.Net;

namespace MailCluster.Remote.Dns;

/// <summary>When the AD bit of an answer counts (RFC 4035 §4.9.3): whoever sits on the way can set it.</summary>
public enum DnsTrust
{
    /// <summary>Of servers on this machine, which are asked over loopback.</summary>
    Loopback,

    /// <summary>Of all servers: they validate, and nobody else can write on the way to them.</summary>
    Always,

    /// <summary>Never: no DANE.</summary>
    Never,
}

/// <summary>Whom to ask, how long to wait and what to keep.</summary>
public sealed record DnsOptions
{
    /// <summary>
    /// Resolvers, asked in this order. Default: empty, the system's (/etc/resolv.conf, at most 3 as it has them), read
    /// anew once a minute.
    /// </summary>
    public ImmutableArray<IPEndPoint> Servers { get; init; } = [];

    /// <summary>
    /// For one answer; one that was truncated by UDP gets as long again by TCP. 10 ms to 60 s. Default 3 s: a resolver
    /// that has to ask far away needs one or two.
    /// </summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>
    /// Rounds through all servers. 1 to 10. Default 2: one lost datagram does not put mail off. The longest wait is
    /// rounds × servers × 2 × <see cref="Timeout"/>.
    /// </summary>
    public int Tries { get; init; } = 2;

    /// <summary>
    /// TCP from the first question on. Default false: UDP is quicker. True where others can send datagrams to this
    /// machine in the resolver's name: the ports of questions by UDP are used again and can be guessed.
    /// </summary>
    public bool IsTcpOnly { get; init; }

    /// <summary>
    /// Octets of the longest answer by UDP (EDNS, RFC 6891). 512 to 4096. Default 1232: fits in a packet on every way,
    /// so that it is never cut in fragments, which get lost and can be forged.
    /// </summary>
    public int UdpSize { get; init; } = 1232;

    public DnsTrust Trust { get; init; } = DnsTrust.Loopback;

    /// <summary>
    /// The least time that an answer is kept, whatever its TTL says. 0 to 1 h. Default 10 s: records with a TTL of 0
    /// would be asked for with every message.
    /// </summary>
    public TimeSpan LifetimeMin { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The longest time that records are kept. 0 to 7 days. Default 1 day: a TTL of years, wrong or a lie, would keep
    /// mail from a host's new address until a restart.
    /// </summary>
    public TimeSpan LifetimeMax { get; init; } = TimeSpan.FromDays(1);

    /// <summary>
    /// The longest time that "there is none" is kept. 0 to 3 h (RFC 2308 §5). Default 15 min: whoever corrects his
    /// zone wants mail soon.
    /// </summary>
    public TimeSpan NegativeLifetimeMax { get; init; } = TimeSpan.FromMinutes(15);

    /// <summary>
    /// How long a failure is kept. Up to 5 min (RFC 9520 §3.2). Default 5 s: many messages for one domain do not ask a
    /// server in trouble one by one.
    /// </summary>
    public TimeSpan FailureLifetime { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Answers kept; at the bound those go that were not used for the longest time. 2 to 10,000,000. Default 100,000,
    /// about 50 MB: some five per domain that gets mail.
    /// </summary>
    public int AnswersMax { get; init; } = 100_000;
}
