using System.Collections.Immutable;
using System.Net;
using MailCluster.Frontend.Options;

namespace MailCluster.Frontend.Edge.Accept;

/// <summary>A listener's rules and limits for client IP addresses. All of its connections share one instance.</summary>
internal sealed record SourceRules
{
    public static readonly SourceRules Everybody = new();

    private readonly AddressRanges? _accepted;
    private readonly AddressRanges? _blocked;

    /// <summary>The RemoteIPRanges setting. An empty list allows all clients.</summary>
    public ImmutableArray<IPNetwork> Accepted
    {
        init => _accepted = value.IsEmpty ? null : new AddressRanges(value);
    }

    /// <summary>The BlockedIPRanges setting.</summary>
    public ImmutableArray<IPNetwork> Blocked
    {
        init => _blocked = value.IsEmpty ? null : new AddressRanges(value);
    }

    /// <summary>
    /// A gateway replies 550 to a blocked address (OXSMTP-EV-17). Other roles treat it as outside RemoteIPRanges.
    /// </summary>
    public bool IsGateway { get; init; }

    /// <summary>The cluster-wide connection limit per IP address (OXSMTP-EV-16); null means no limit.</summary>
    public int? PerSource { get; init; }

    /// <summary>
    /// The percentage of the listener's free slots that one address may use; 100 disables this limit.
    /// </summary>
    public int Percentage { get; init; } = 100;

    /// <summary>
    /// True if error replies are delayed. The address's owning node tracks pending delays (OXSMTP-EV-19).
    /// </summary>
    public bool Tarpits { get; init; }

    public LimitFallback WhenUnreachable { get; init; } = LimitFallback.CountLocally;

    public MessageRateSource MessageRateSource { get; init; }

    public int MessagesPerMinute { get; init; } = int.MaxValue;

    /// <summary>False if admission needs no request to the node that owns the client's address.</summary>
    public bool IsAsked => PerSource is not null || Percentage < 100 || Tarpits;

    /// <summary>Returns null if the address may connect. The most specific range wins, and a tie is blocked.</summary>
    public ConnectionRefusal? Judge(IPAddress address)
    {
        var accepted = _accepted?.MostSpecific(address) ?? 0;
        var blocked = _blocked?.MostSpecific(address) ?? AddressRanges.None;
        if (blocked != AddressRanges.None && blocked >= accepted)
        {
            return IsGateway ? ConnectionRefusal.Blocked : ConnectionRefusal.NotAccepted;
        }

        return accepted == AddressRanges.None ? ConnectionRefusal.NotAccepted : null;
    }

    /// <summary>
    /// Returns how many connections one address may have, including the new one. The percentage is rounded up, so that
    /// the last free slots can be used.
    /// </summary>
    /// <param name="max">The listener's slots on this node. If null, the percentage does not apply.</param>
    /// <param name="taken">The slots in use before the new connection.</param>
    public int LimitWith(int? max, int taken)
    {
        var limit = PerSource ?? int.MaxValue;
        if (max is not { } places || Percentage == 100)
        {
            return limit;
        }

        var share = ((Math.Max(places - taken, 1) * (long)Percentage) + 99) / 100;
        return (int)Math.Min(limit, share);
    }
}
