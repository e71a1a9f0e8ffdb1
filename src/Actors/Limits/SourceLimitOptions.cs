namespace MailCluster.Actors.Limits;

/// <summary>Capacities and timeouts of the per-client limits.</summary>
public sealed record SourceLimitOptions
{
    /// <summary>
    /// How long the greeting or MAIL may wait for a limit check. Default 500 ms. On a single node a check takes
    /// microseconds, so this only matters when something is failing.
    /// </summary>
    public TimeSpan AskDeadline { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// Maximum addresses, users and listeners with open connections or messages in the last minute. The default of
    /// 250,000 (about 1.1 KB each, or 1.9 KB with both) allows 4000 new senders a second. Beyond it, a new client gets
    /// <see cref="Admission.Unreachable"/>.
    /// </summary>
    public int HomesMax { get; init; } = 250_000;

    /// <summary>
    /// Expired rate windows are swept eight times in this period. Default 61 s, the length of a window.
    /// </summary>
    public TimeSpan IdleTimeout { get; init; } = TimeSpan.FromSeconds(61);

    /// <summary>How long a client's pending tarpit delay is remembered (OXSMTP-EV-19). Default 10 minutes.</summary>
    public TimeSpan DebtLifetime { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>Maximum pending tarpit delays, 61 bytes each. The oldest is evicted. Default 1,000,000.</summary>
    public int DebtsMax { get; init; } = 1_000_000;

    /// <summary>
    /// How long a connection refusal is cached, unless one of the client's permits is released. Default 1 s.
    /// </summary>
    public TimeSpan RefusalLifetime { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Maximum cached refusals. The oldest is evicted. Default 65,536.</summary>
    public int RefusalsMax { get; init; } = 65_536;

    public LogonLimitOptions Logons { get; init; } = new();

    /// <summary>
    /// Replaces <see cref="AskDeadline"/> in a cluster, where a shard may be moving or its owner may be dead. Default
    /// 3 s. A member of the cluster extends it until the shard has a new owner.
    /// </summary>
    public TimeSpan ClusterAskDeadline { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>
    /// How long a new shard owner waits for the other nodes' reports of open connections before it replies. Default 500
    /// ms. A node that has not reported by then may hold uncounted connection permits (decision 17).
    /// The owner waits longer while it is a member with a lease.
    /// </summary>
    public TimeSpan GatherTime { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// How often a node reports its connection permits to every shard owner. This bounds how long a lost message leaves
    /// a count wrong. Default 5 s. In a large cluster where nothing moves, the owners get their reports in turn.
    /// </summary>
    public TimeSpan ReportInterval { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// A secret hash seed that keeps clients from choosing addresses that collide. Default 0, for tests.
    /// </summary>
    public ulong HashSecret { get; init; }
}
