namespace MailCluster.Storage.Postgres;

/// <summary>
/// Remembers whether the commits of one <see cref="LaneWriter"/> fail, and reports that to <see cref="Availability"/>.
/// Each failure in a row doubles the backoff, after which the writer probes the database. Not thread-safe.
/// </summary>
internal sealed class LaneHealth(WriterDependencies dependencies)
{
    private static readonly TimeSpan BackoffMin = TimeSpan.FromMilliseconds(50);

    private bool _isUnavailable;
    private long _failedAt;

    /// <summary>True from a failure until the next successful commit.</summary>
    public bool IsFailing { get; private set; }

    /// <summary>True if the last failure was a full disk.</summary>
    public bool IsOutOfSpace { get; private set; }

    public TimeSpan Backoff { get; private set; }

    /// <summary>The time until the backoff ends, or zero if it has ended.</summary>
    public TimeSpan BackoffLeft
    {
        get
        {
            var left = Backoff - dependencies.Time.GetElapsedTime(_failedAt);
            return left > TimeSpan.Zero ? left : TimeSpan.Zero;
        }
    }

    /// <summary>
    /// True during the backoff if the database is unavailable. Write batches then fail without an attempt. After any
    /// other failure, every write batch is attempted.
    /// </summary>
    public bool FailsFast => _isUnavailable && BackoffLeft > TimeSpan.Zero;

    /// <param name="isUnavailable">True if the database could not be reached, false if it reported an error.</param>
    public void Failed(CommitAttempt.Failed failure, bool isUnavailable)
    {
        if (IsFailing)
        {
            Backoff = TimeSpan.FromTicks(Math.Min(Backoff.Ticks * 2, dependencies.Options.ProbeInterval.Ticks));
        }
        else
        {
            Backoff = BackoffMin;
        }

        IsFailing = true;
        _isUnavailable = isUnavailable;
        IsOutOfSpace = failure.IsOutOfSpace;
        RestartBackoff();
        dependencies.Availability.Fails(this, failure.Reason, isUnavailable);
    }

    public void RestartBackoff() => _failedAt = dependencies.Time.GetTimestamp();

    public void Committed()
    {
        if (!IsFailing)
        {
            return;
        }

        IsFailing = false;
        _isUnavailable = false;
        IsOutOfSpace = false;
        Backoff = TimeSpan.Zero;
        dependencies.Availability.Works(this);
    }
}
