namespace MailCluster.Actors.Outbound;

/// <summary>Limits and timing of outbound delivery.</summary>
public sealed record OutboundOptions
{
    /// <summary>
    /// Whether outbound delivery is enabled. If false (the default), accepted outbound mail stays queued indefinitely.
    /// </summary>
    public bool IsOn { get; init; }

    /// <summary>
    /// The retry interval after the first failed attempt. It doubles with each further failure. The default is 5
    /// minutes, after which most greylisting servers accept the message.
    /// </summary>
    public TimeSpan MinBackoff { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>
    /// The longest retry interval. The default is 2 hours (RFC 5321 §4.5.4.1: every two or three hours).
    /// </summary>
    public TimeSpan MaxBackoff { get; init; } = TimeSpan.FromHours(2);

    /// <summary>
    /// The age after which a failed attempt bounces the message. The default is 5 days (RFC 5321 §4.5.4.1).
    /// </summary>
    public TimeSpan Lifetime { get; init; } = TimeSpan.FromDays(5);

    /// <summary>
    /// The age after which a failed attempt triggers a single delay notification. The default is 4 hours, and 0
    /// disables it.
    /// </summary>
    public TimeSpan DelayNotice { get; init; } = TimeSpan.FromHours(4);

    /// <summary>The maximum number of messages that a node sends concurrently. The default is 400.</summary>
    public int TransfersMax { get; init; } = 400;

    /// <summary>
    /// The maximum number of messages sent concurrently to one domain. It holds for the whole cluster, because one node
    /// owns each domain. The default of 20 is what large providers accept from one IP address. Concurrency starts at 2
    /// and grows with each success.
    /// </summary>
    public int TransfersPerDomain { get; init; } = 20;

    /// <summary>
    /// The maximum number of messages that a node sends concurrently for one tenant, which leaves room for the others.
    /// The default is 100.
    /// </summary>
    public int TransfersPerTenant { get; init; } = 100;

    /// <summary>The cluster-wide limit on messages per minute to one domain. The default of 0 means no limit.</summary>
    public int MessagesPerDomainAndMinute { get; init; }

    /// <summary>
    /// The cluster-wide limit on messages per minute from one tenant. A message counts once per destination domain. The
    /// default of 0 means no limit.
    /// </summary>
    public int MessagesPerTenantAndMinute { get; init; }

    /// <summary>
    /// The maximum number of recipients per SMTP transaction. Every server accepts the default of 50 (RFC 5321
    /// §4.5.3.1.8 requires 100).
    /// </summary>
    public int RecipientsPerTransfer { get; init; } = 50;

    /// <summary>
    /// The maximum number of remote recipients per user in a clock hour. Further mail is held for an administrator,
    /// because a stolen password is typically used to send to thousands. The default is 500, and 0 means no limit.
    /// </summary>
    public int RecipientsPerUserAndHour { get; init; } = 500;

    /// <summary>The same limit for 24 hours. The default is 2000.</summary>
    public int RecipientsPerUserAndDay { get; init; } = 2000;

    /// <summary>
    /// The number of copies per queue that are kept in memory. The default of 200 covers the next few transactions.
    /// </summary>
    public int RowsMax { get; init; } = 200;

    /// <summary>The maximum number of domains that a node sends to concurrently. The default is 2000.</summary>
    public int DomainsMax { get; init; } = 2000;

    /// <summary>
    /// The interval between retries of different unreachable domains. Without it, thousands of domains that failed
    /// together would occupy the whole node at each retry. With the default of 20 ms, 10,000 domains are still retried
    /// within the shortest backoff.
    /// </summary>
    public TimeSpan ProbePause { get; init; } = TimeSpan.FromMilliseconds(20);

    /// <summary>
    /// The number of domains whose next attempt is kept in memory. The default is 200,000. The periodic scan finds the
    /// others.
    /// </summary>
    public int DomainsKnownMax { get; init; } = 200_000;

    /// <summary>
    /// How often a node scans the queues of the domains that it owns. The default is 10 minutes, because the scan is
    /// needed only for mail whose notification was lost.
    /// </summary>
    public TimeSpan LookInterval { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>The delay between startup and the first scan of the queue. The default is zero.</summary>
    public TimeSpan FirstLookDelay { get; init; }

    /// <summary>
    /// How long a domain's actor stays alive without work. The default is 5 s, so that the next message benefits from
    /// the concurrency limit already reached.
    /// </summary>
    public TimeSpan IdleTime { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>Whether the Received field of an authenticated user's mail leaves out the client.</summary>
    internal bool HidesClientAddress { get; init; }

    /// <summary>Whether forwarded mail gets an ARC seal (RFC 8617).</summary>
    internal bool SealsForwardedMail { get; init; } = true;

    /// <param name="failures">At least 1.</param>
    public TimeSpan BackoffAfter(int failures)
    {
        // The factor is capped at 2^30, far beyond any sensible maximum.
        var doubled = MinBackoff * Math.Pow(2, Math.Min(failures - 1, 30));
        return doubled < MaxBackoff ? doubled : MaxBackoff;
    }
}
