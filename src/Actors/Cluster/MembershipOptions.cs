namespace MailCluster.Actors.Cluster;

/// <summary>
/// Timing of cluster membership. Time limits follow the lease, and polls and retries follow <see cref="Pace"/>.
/// </summary>
public sealed record MembershipOptions
{
    private static readonly TimeSpan PaceMax = TimeSpan.FromSeconds(2.5);

    /// <summary>
    /// How long a node keeps its shards without renewing its lease. A renewal counts from its request and must last
    /// until the next one is answered. The default therefore covers two answers of five seconds (invariant I15), the
    /// margin and a pause of the process.
    /// </summary>
    public TimeSpan LeaseDuration { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>
    /// How long work in progress may take to finish before its shards are handed over anyway. It is well under the 500
    /// ms for which a planned move may make a mailbox unavailable.
    /// </summary>
    public TimeSpan LeavePatience { get; init; } = TimeSpan.FromMilliseconds(200);

    public TimeSpan RenewEvery => LeaseDuration / 5;

    public TimeSpan PollEvery => Pace / 5;

    /// <summary>The base of polls and retries. It is capped, so that a long lease slows no join or drain.</summary>
    internal TimeSpan Pace => LeaseDuration < PaceMax ? LeaseDuration : PaceMax;

    /// <summary>How long before the end of its lease a node stops serving: 2.4 s of 15 s.</summary>
    internal TimeSpan Margin => LeaseDuration * 0.16;

    /// <summary>How long a node serves after it has requested a renewal. A later answer is of no use.</summary>
    internal TimeSpan ServingTime => LeaseDuration - Margin;

    /// <summary>
    /// Time limit of a renewal that follows a prompt one. Its connection may be dead, and a new one is then still in
    /// time. Once the database is known to be slow, the limit is <see cref="ServingTime"/>.
    /// </summary>
    internal TimeSpan RenewTimeout => LeaseDuration / 2;

    /// <summary>
    /// Time limit of any other call of the store. A claim takes nine round trips, each of which the store limits too.
    /// </summary>
    internal TimeSpan CallTimeout => LeaseDuration * 4;

    internal TimeSpan RetryAfter => Pace / 25;

    /// <summary>The longest interval between two lease renewals that still counts as uninterrupted.</summary>
    internal TimeSpan SteadyWithin => LeaseDuration / 2;

    /// <summary>Nodes claim a dead node's shards in turn, each this much later than the one before.</summary>
    internal TimeSpan ClaimStagger => Pace / 10;

    /// <summary>Shortest pause between two reads of the table that notifications trigger.</summary>
    internal TimeSpan ReadPause => Pace / 250;

    /// <summary>The pause grows with the time that a read takes, up to this.</summary>
    internal TimeSpan ReadPauseMax => Pace / 40;
}
