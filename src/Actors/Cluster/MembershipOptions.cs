namespace MailCluster.Actors.Cluster;

/// <summary>Timing of cluster membership. Most intervals are derived from the lease duration.</summary>
public sealed record MembershipOptions
{
    /// <summary>How long a node keeps its shards without renewing its lease.</summary>
    public TimeSpan LeaseDuration { get; init; } = TimeSpan.FromSeconds(2.5);

    /// <summary>
    /// How long work in progress may take to finish before its shards are handed over anyway. It is well under the 500
    /// ms for which a planned move may make a mailbox unavailable.
    /// </summary>
    public TimeSpan LeavePatience { get; init; } = TimeSpan.FromMilliseconds(200);

    public TimeSpan RenewEvery => LeaseDuration / 5;

    public TimeSpan PollEvery => LeaseDuration / 5;

    /// <summary>How long before the end of its lease a node stops serving: 0.4 s of 2.5 s.</summary>
    internal TimeSpan Margin => LeaseDuration * 0.16;

    /// <summary>Time limit of a renewal: two can go unanswered and the third still be in time.</summary>
    internal TimeSpan RenewTimeout => LeaseDuration / 5;

    /// <summary>Time limit of any call of the store but a renewal.</summary>
    internal TimeSpan CallTimeout => LeaseDuration * 0.4;

    internal TimeSpan RetryAfter => LeaseDuration / 25;

    /// <summary>The longest interval between two lease renewals that still counts as uninterrupted.</summary>
    internal TimeSpan SteadyWithin => LeaseDuration / 2;

    /// <summary>Nodes claim a dead node's shards in turn, each this much later than the one before.</summary>
    internal TimeSpan ClaimStagger => LeaseDuration / 10;

    /// <summary>Shortest pause between two reads of the table that notifications trigger.</summary>
    internal TimeSpan ReadPause => LeaseDuration / 250;

    /// <summary>The pause grows with the time that a read takes, up to this.</summary>
    internal TimeSpan ReadPauseMax => LeaseDuration / 40;
}
