namespace MailCluster.Actors.Outbound;

/// <summary>Bounds and times of mail for hosts elsewhere.</summary>
public sealed record OutboundOptions
{
    /// <summary>
    /// Default false: what is accepted for hosts elsewhere waits, however long, and nothing is sent to anybody.
    /// </summary>
    public bool IsOn { get; init; }

    /// <summary>
    /// Pause after the first failed attempt; doubles with each further one. Default 5 minutes: most hosts that put a
    /// stranger off take him then.
    /// </summary>
    public TimeSpan MinBackoff { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>Where the doubling ends. Default 2 hours (RFC 5321 §4.5.4.1: every two or three hours).</summary>
    public TimeSpan MaxBackoff { get; init; } = TimeSpan.FromHours(2);

    /// <summary>
    /// Age at which a failed attempt is the last, and the message goes back. Default 5 days (RFC 5321 §4.5.4.1).
    /// </summary>
    public TimeSpan Lifetime { get; init; } = TimeSpan.FromDays(5);

    /// <summary>
    /// Age at which a failed attempt has the sender told, once, that the message is late. Default 4 hours; 0: never.
    /// </summary>
    public TimeSpan DelayNotice { get; init; } = TimeSpan.FromHours(4);

    /// <summary>Messages sent at once by a node. Default 400.</summary>
    public int TransfersMax { get; init; } = 400;

    /// <summary>
    /// Messages sent at once to one domain, over all nodes, since a domain has one home. Default 20: as many as large
    /// hosts take from one address. It begins with 2 and grows with each success.
    /// </summary>
    public int TransfersPerDomain { get; init; } = 20;

    /// <summary>Messages sent at once for one tenant while others want to send too. Default 100.</summary>
    public int TransfersPerTenant { get; init; } = 100;

    /// <summary>Messages to one domain in a minute, over all nodes. Default 0: no limit.</summary>
    public int MessagesPerDomainAndMinute { get; init; }

    /// <summary>
    /// Messages of one tenant in a minute, over all nodes; each domain that a message goes to counts. Default 0: no
    /// limit.
    /// </summary>
    public int MessagesPerTenantAndMinute { get; init; }

    /// <summary>Recipients of one transaction. Default 50: what every host takes (RFC 5321 §4.5.3.1.8: 100).</summary>
    public int RecipientsPerTransfer { get; init; } = 50;

    /// <summary>
    /// Recipients elsewhere to which one user may send in a clock hour; further ones are held until an operator looks:
    /// whoever has stolen a password sends to thousands. Default 500; 0: no limit.
    /// </summary>
    public int RecipientsPerUserAndHour { get; init; } = 500;

    /// <summary>The same in 24 hours. Default 2000.</summary>
    public int RecipientsPerUserAndDay { get; init; } = 2000;

    /// <summary>Copies of one queue in memory. Default 200: some transactions ahead of what is sent.</summary>
    public int RowsMax { get; init; } = 200;

    /// <summary>Domains that are sent to at once. Default 2000.</summary>
    public int DomainsMax { get; init; } = 2000;

    /// <summary>
    /// From the retry of one unreachable domain to that of the next. Default 20 ms: thousands that fell silent together
    /// would take the whole node at each retry, and 10,000 still have their turn within the shortest backoff.
    /// </summary>
    public TimeSpan ProbePause { get; init; } = TimeSpan.FromMilliseconds(20);

    /// <summary>Domains whose next attempt is kept in memory. Default 200,000; others are found by a look.</summary>
    public int DomainsKnownMax { get; init; } = 200_000;

    /// <summary>
    /// How often a node looks through what waits for the domains that it is home of. Default 10 minutes: only what
    /// nobody could tell it of is found that way.
    /// </summary>
    public TimeSpan LookInterval { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>From the start until the queue that an earlier process left is read. Default: none.</summary>
    public TimeSpan FirstLookDelay { get; init; }

    /// <summary>
    /// How long a domain's actor stays without work. Default 5 s: the next message finds its pace learned.
    /// </summary>
    public TimeSpan IdleTime { get; init; } = TimeSpan.FromSeconds(5);

    /// <param name="failures">At least 1.</param>
    public TimeSpan BackoffAfter(int failures)
    {
        // The doubling stops counting at 2^30, long after any sensible bound.
        var doubled = MinBackoff * Math.Pow(2, Math.Min(failures - 1, 30));
        return doubled < MaxBackoff ? doubled : MaxBackoff;
    }
}
