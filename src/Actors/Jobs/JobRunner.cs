using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Jobs;

/// <summary>Runs a node's background jobs, each independently of the others (decision 65).</summary>
/// <param name="store">If null, this runner runs every job and keeps the positions in memory.</param>
internal sealed class JobRunner(TimeProvider time, ILogger log, IJobStore? store = null) : IAsyncDisposable
{
    /// <summary>An operator who gives a job a short interval expects it to run soon.</summary>
    private const int WaitingIntervalsMax = 3;

    private readonly CancellationTokenSource _stop = new();
    private ImmutableArray<(JobLoop Loop, Task Running)> _jobs = [];

    /// <summary>While it returns true, jobs with effects outside the database are paused.</summary>
    public Func<bool> IsTrial { get; init; } = static () => false;

    /// <summary>The jobs that can wait start this much later, because a new node needs its CPU for clients.</summary>
    public TimeSpan StartDelay { get; init; }

    public IEnumerable<JobStatus> Statuses => _jobs.Select(static job => job.Loop.Status);

    /// <summary>True if every job waits for a timer or a wake-up, or if the runner has been stopped.</summary>
    /// <remarks>A wake-up does not shorten a job's first delay, or the pause between its batches.</remarks>
    public bool IsIdle => _stop.IsCancellationRequested || _jobs.All(static job => job.Loop.IsIdle);

    /// <summary>Returns without waiting for a batch. Calls must not overlap.</summary>
    public JobRunner Start(params IEnumerable<Job> jobs)
    {
        foreach (var job in jobs)
        {
            if (_jobs.Any(other => other.Loop.Job.Name == job.Name))
            {
                throw new ArgumentException($"Two jobs have the name {job.Name}.", nameof(jobs));
            }

            var loop = new JobLoop(job, job.Scope == JobScope.Cluster ? store : null, IsTrial, time, log);
            _jobs = _jobs.Add((loop, loop.RunAsync(FirstDelayOf(job), _stop.Token)));
        }

        return this;
    }

    public void OnNoticed(ImmutableArray<Notice> notices) => Wake(loop => loop.Job.Trigger switch
    {
        JobTrigger.AnyChange => notices.Any(static notice => notice.Kind != NoticeKind.Account),
        JobTrigger.Settings => notices.Any(static notice => notice.ConcernsJobs),
        _ => false,
    });

    /// <summary>Shards move when a node drains or dies, so that node's jobs may be free now.</summary>
    public void OnShardsMoved() => Wake(static loop => loop.Job.Scope == JobScope.Shard || loop.IsStandby);

    public void SkipWakeDelays()
    {
        foreach (var (loop, _) in _jobs)
        {
            loop.SkipWakeDelay();
        }
    }

    /// <summary>Cancels the running batches and waits for them.</summary>
    public async ValueTask DisposeAsync()
    {
        if (!_stop.IsCancellationRequested)
        {
            _stop.Cancel();
            await Task.WhenAll(_jobs.Select(static job => job.Running));
            _stop.Dispose();
        }
    }

    /// <summary>The delay is added to the job's own, so that the jobs do not all start at the same moment.</summary>
    private TimeSpan FirstDelayOf(Job job)
    {
        if (!job.CanWait)
        {
            return job.FirstDelay;
        }

        var delayMax = job.Interval * WaitingIntervalsMax;
        return job.FirstDelay + (StartDelay < delayMax ? StartDelay : delayMax);
    }

    private void Wake(Func<JobLoop, bool> isAffected)
    {
        foreach (var (loop, _) in _jobs)
        {
            if (isAffected(loop))
            {
                loop.Job.Wake();
            }
        }
    }
}
