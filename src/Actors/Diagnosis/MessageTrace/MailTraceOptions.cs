namespace MailCluster.Actors.Tracing;

/// <summary>Retention and limits of the message trace.</summary>
public sealed record MailTraceOptions
{
    /// <summary>How long events are kept. The default is 30 days, and zero disables the trace.</summary>
    public TimeSpan KeepFor { get; init; } = TimeSpan.FromDays(30);

    /// <summary>
    /// The maximum number of events kept for all nodes. The default of 10,000,000 takes about 400 MB.
    /// </summary>
    public long EventsMax { get; init; } = 10_000_000;

    /// <summary>
    /// How long an event may wait to be written. The default is 5 s, since one commit in that time is negligible
    /// compared with those for mail.
    /// </summary>
    public TimeSpan WriteInterval { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The maximum number of full blocks buffered while the store is slow or unavailable. The default of 64 takes about
    /// 4 MB.
    /// </summary>
    public int BlocksWaitingMax { get; init; } = 64;

    /// <summary>
    /// The maximum number of refusals and failed logins recorded per client IP address and minute. The default is 600.
    /// It keeps one client from pushing other events out of the trace.
    /// </summary>
    public int RefusalsPerSource { get; init; } = 600;

    /// <summary>
    /// The maximum number of mailboxes with unwritten traffic counts. The default of 100,000 takes about 8 MB.
    /// </summary>
    public int TrafficWaitingMax { get; init; } = 100_000;
}
