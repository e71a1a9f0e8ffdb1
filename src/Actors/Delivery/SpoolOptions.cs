namespace MailCluster.Actors.Delivery;

/// <summary>Limits and timeouts for local delivery from the spool.</summary>
public sealed record SpoolOptions
{
    /// <summary>
    /// The maximum number of sessions on a node that wait for a delivery. The default is 10,000. Beyond it, a spooled
    /// message is acknowledged without waiting.
    /// </summary>
    public int WaitersMax { get; init; } = 10_000;

    /// <summary>
    /// The timeout for one round of deliveries to a mailbox, including loading it. The default is 5 s. A mailbox that
    /// needs longer continues to load.
    /// </summary>
    public TimeSpan VisitDeadline { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The number of mailboxes visited concurrently. The default is 256, so that unresponsive mailboxes do not delay
    /// the others.
    /// </summary>
    public int VisitsMax { get; init; } = 256;

    /// <summary>
    /// The maximum number of messages delivered to a mailbox in one round. A mailbox with more is queued again after
    /// the others. The default is 32.
    /// </summary>
    public int VisitRowsMax { get; init; } = 32;

    /// <summary>
    /// The maximum number of mailboxes that wait in memory for delivery. The default is 4096. The sweep finds the rest.
    /// </summary>
    public int ReadyMax { get; init; } = 4096;

    /// <summary>The number of mailboxes that the sweep reads per query. The default is 512.</summary>
    public int SweepPage { get; init; } = 512;

    /// <summary>
    /// How often the store is scanned for due rows. The default is 5 s, which is the longest that a row waits if its
    /// notification was lost.
    /// </summary>
    public TimeSpan SweepInterval { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The maximum number of this node's rows that other nodes can wait for. The default is 65,536. Beyond it, their
    /// sessions wait for the full acknowledgement delay.
    /// </summary>
    public int ForeignRowsMax { get; init; } = 65_536;

    /// <summary>
    /// The maximum number of rows in one notification to another node. The default of 1024 takes at most 20 KiB.
    /// </summary>
    public int RowsPerTell { get; init; } = 1024;

    /// <summary>
    /// The retry interval after the first failed attempt. It doubles with each further failure. The default is 1 s.
    /// </summary>
    public TimeSpan MinBackoff { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The longest retry interval. The default is 5 minutes, so a repaired mailbox gets its mail within that time.
    /// </summary>
    public TimeSpan MaxBackoff { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>
    /// The age after which a failed attempt is not retried. The default is 5 days (RFC 5321 §4.5.4.1).
    /// </summary>
    public TimeSpan Lifetime { get; init; } = TimeSpan.FromDays(5);

    /// <param name="failures">At least 1.</param>
    public TimeSpan BackoffAfter(int failures)
    {
        // The factor is capped at 2^30, far beyond any sensible maximum.
        var doubled = MinBackoff * Math.Pow(2, Math.Min(failures - 1, 30));
        return doubled < MaxBackoff ? doubled : MaxBackoff;
    }
}
