namespace MailCluster.Actors.Jobs;

internal enum JobState
{
    /// <summary>The time of the first batch has not come.</summary>
    Scheduled,

    Running,

    Idle,

    /// <summary>The last batch has thrown an exception.</summary>
    Failing,

    Paused,

    /// <summary>Another node has the job, or this node is draining.</summary>
    Standby,
}

/// <summary>One node's view of a job.</summary>
/// <param name="LastSuccess">When a batch last ended without an exception.</param>
/// <param name="Failures">The batches that have failed since the node started.</param>
internal sealed record JobStatus(
    Job Job, JobState State = JobState.Scheduled, DateTimeOffset? LastSuccess = null, string? Error = null,
    long Failures = 0, bool IsOverdue = false);
