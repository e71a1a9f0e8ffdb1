using System.Threading.Channels;

namespace MailCluster.Actors.Jobs;

internal enum JobScope
{
    /// <summary>One node runs the job. Its position is stored, so another node can continue.</summary>
    Cluster,

    /// <summary>Each node does the work of the shards that it owns. The job is woken when shards move.</summary>
    Shard,

    /// <summary>Each node runs the job for its own memory or disk.</summary>
    Node,
}

/// <summary>The changes of the directory that make a job run before its time.</summary>
internal enum JobTrigger
{
    None,

    /// <summary>Changes that belong to no single domain, such as those of a tenant.</summary>
    Settings,

    AnyChange,
}

/// <summary>The result of one batch.</summary>
/// <param name="Position">Where the next batch starts. Empty means the beginning.</param>
/// <param name="Wait">The time until the next batch. The job's interval limits it.</param>
internal readonly record struct JobStep(bool IsMore, string Position, TimeSpan Wait)
{
    public static readonly JobStep Done = DoneFor(TimeSpan.MaxValue);

    public static JobStep DoneFor(TimeSpan wait) => new(false, "", wait);

    public static JobStep More(string position = "", TimeSpan pause = default) => new(true, position, pause);

    /// <summary>For work that needs no position, because each batch removes the rows that it has handled.</summary>
    public static JobStep MoreIf(bool isMore) => isMore ? More() : Done;
}

/// <summary>
/// Does a bounded amount of work. It must be safe to repeat, and to run beside a node that has just lost the job.
/// </summary>
internal delegate Task<JobStep> JobBatch(string position, CancellationToken cancellationToken);

/// <summary>Describes work that <see cref="JobRunner"/> repeats in the background.</summary>
/// <param name="name">It is stored and appears in metrics, so it must not change.</param>
/// <param name="interval">The longest time between two batches.</param>
internal sealed class Job(string name, JobScope scope, TimeSpan interval, JobBatch batch)
{
    /// <summary>The interval of a job that is woken when it has work.</summary>
    public static readonly TimeSpan IdleInterval = TimeSpan.FromHours(1);

    // True comes from Wake, and false from the timer.
    private readonly Channel<bool> _signals =
        Channel.CreateBounded<bool>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });

    private volatile bool _isWaiting;

    public string Name => name;

    public JobScope Scope => scope;

    public TimeSpan Interval => interval;

    public JobBatch Batch => batch;

    /// <summary>The time between the start of the node and the first batch.</summary>
    public TimeSpan FirstDelay { get; init; }

    /// <summary>True if no client depends on the job's first batch. See <see cref="JobRunner.StartDelay"/>.</summary>
    public bool CanWait { get; init; }

    public JobTrigger Trigger { get; init; }

    /// <summary>The time between a wake-up and the batch, so that a burst of changes shares one run.</summary>
    public TimeSpan WakeDelay { get; init; }

    /// <summary>Pauses after each run in proportion to its duration, for expensive jobs that are woken often.</summary>
    public bool IsThrottled { get; init; }

    /// <summary>True if the job changes anything outside the database. A trial restore pauses it.</summary>
    public bool HasOutsideEffects { get; init; }

    /// <summary>True if this node's settings forbid the job. Another node may still run it.</summary>
    public bool IsPaused { get; init; }

    /// <summary>Replaces the runner's log event for an unavailable store.</summary>
    public Action<Exception>? LogOutage { get; init; }

    /// <summary>Replaces the runner's log event for any other exception.</summary>
    public Action<Exception>? LogFailure { get; init; }

    /// <summary>True while the job waits and has not been woken.</summary>
    /// <remarks>A woken job clears the flag before it takes its signal, so the signal must be checked first.</remarks>
    public bool IsAsleep => _signals.Reader.Count == 0 && _isWaiting;

    /// <summary>Ends the wait for the next run on this node. A call during a run causes one more.</summary>
    public void Wake() => _signals.Writer.TryWrite(true);

    /// <summary>Discards the wake-ups that the run which is about to start will answer.</summary>
    public void ClearWakes() => _signals.Reader.TryRead(out _);

    /// <returns>True if the job was woken, and false if the time is over.</returns>
    public async Task<bool> WaitAsync(TimeSpan wait, TimeProvider time, CancellationToken cancellationToken)
    {
        using var timer = time.CreateTimer(_ => _signals.Writer.TryWrite(false), null, wait, Timeout.InfiniteTimeSpan);
        _isWaiting = true;
        _ = await _signals.Reader.WaitToReadAsync(cancellationToken);

        // The signal stays in the channel until now, so that a woken job never appears to be asleep.
        _isWaiting = false;
        return _signals.Reader.TryRead(out var isWoken) && isWoken;
    }
}
