using System.Collections.Immutable;

namespace MailCluster.Simulation;

/// <summary>The kinds of fault that a run can inject.</summary>
internal enum Fault
{
    /// <summary>A node is killed with kill -9 and restarts later under a new incarnation.</summary>
    Crash,

    /// <summary>A node gets SIGSTOP and later SIGCONT. The pause often outlasts its lease.</summary>
    Pause,

    /// <summary>Two nodes cannot reach each other.</summary>
    PartitionOfNodes,

    /// <summary>A node cannot reach the database.</summary>
    PartitionFromDatabase,

    /// <summary>A link breaks and reconnects. Frames in flight are lost.</summary>
    CutOfLink,

    /// <summary>Links become slow, with a different delay for each frame.</summary>
    SlowLinks,

    /// <summary>
    /// The database crashes, and it or its standby comes back. Connections and open transactions are aborted.
    /// </summary>
    DatabaseOutage,

    /// <summary>Commits and statements are slow.</summary>
    SlowCommits,

    /// <summary>Membership calls are slow, and some replies are lost.</summary>
    SlowMembership,

    /// <summary>
    /// Shards are assigned to two nodes at once, late or not at all, and live nodes are treated as dead.
    /// </summary>
    WrongPlacement,

    /// <summary>A node's wall clock jumps.</summary>
    ClockJump,

    /// <summary>A node drains, exits and restarts.</summary>
    Restart,

    /// <summary>All nodes restart, one after another.</summary>
    RollingRestart,

    /// <summary>One more node joins.</summary>
    Join,
}

/// <summary>The parameters of a run, derived from its seed.</summary>
internal sealed record Plan
{
    public required int Nodes { get; init; }

    /// <summary>The leases that the nodes get in turn. The default is short, so that most faults outlast it.</summary>
    public ImmutableArray<TimeSpan> Leases { get; init; } = [TimeSpan.FromSeconds(2.5)];

    /// <summary>If true, <see cref="Fault.SlowCommits"/> adds up to five seconds, also to renewals.</summary>
    public bool HasSlowDisk { get; init; }

    public int Shards { get; init; } = World.Shards;

    public required ImmutableArray<int> MailboxesOfTenants { get; init; }

    public required int Senders { get; init; }

    public required int Readers { get; init; }

    /// <summary>The number of clients that only open short, idle connections.</summary>
    public required int Callers { get; init; }

    /// <summary>The connection limit per client IP address.</summary>
    public required int Limit { get; init; }

    /// <summary>The time until all faults are ended.</summary>
    public required TimeSpan Duration { get; init; }

    /// <summary>
    /// The fault kinds of this run. Each run uses only some, because one kind can mask bugs that another exposes.
    /// </summary>
    public required ImmutableArray<Fault> Faults { get; init; }

    /// <summary>The maximum time between two faults. Several faults can be active at once.</summary>
    public required int FaultPauseMilliseconds { get; init; }

    public required TimeSpan AcknowledgementDelay { get; init; }

    /// <summary>Whether no fault in the plan can make a node lose a shard or link unexpectedly.</summary>
    public bool IsStable => Faults.All(fault =>
        fault is Fault.Restart or Fault.RollingRestart or Fault.Join or Fault.ClockJump
        || (fault == Fault.SlowCommits && !HasSlowDisk));

    public static Plan Draw(Chance chance)
    {
        var kinds = Enum.GetValues<Fault>();
        ImmutableArray<Fault> faults = chance.OneIn(16) ? []
            : chance.OneIn(6) ? [Fault.Restart, Fault.RollingRestart, Fault.Join]
            : [.. kinds.Where(_ => chance.OneIn(2))];
        return new Plan
        {
            Nodes = chance.Between(3, 5),
            MailboxesOfTenants = [chance.Between(2, 6), chance.Between(2, 6)],
            Senders = chance.Between(2, 5),
            Readers = chance.Between(1, 4),
            Callers = chance.Between(2, 6),
            Limit = chance.Between(2, 4),
            Duration = TimeSpan.FromSeconds(chance.Between(8, 20)),
            Faults = faults,
            FaultPauseMilliseconds = chance.Between(500, 4000),
            AcknowledgementDelay = chance.OneIn(3) ? TimeSpan.FromMilliseconds(200) : TimeSpan.FromSeconds(10),
        };
    }

    public override string ToString() =>
        $"{Nodes} nodes, {string.Join('+', MailboxesOfTenants)} mailboxes, {Senders} senders, {Readers} readers, "
        + $"{Callers} callers of limit {Limit}, {Duration.TotalSeconds} s, faults: {string.Join(' ', Faults)}";
}
