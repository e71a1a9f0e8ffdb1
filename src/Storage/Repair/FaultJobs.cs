using MailCluster.Actors.Jobs;
using MailCluster.Actors.Storage;
using MailCluster.Storage.ObjectStorage;

namespace MailCluster.Storage.Repair;

/// <summary>Connects the checks of unreadable bodies to a node's bucket, jobs and metrics.</summary>
internal sealed class FaultJobs
{
    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);

    /// <summary>A short fault is often over by then, and a burst of failed reads shares one run.</summary>
    private static readonly TimeSpan WakeDelay = TimeSpan.FromSeconds(5);

    private readonly BodyStorage _storage;
    private readonly TimeProvider _time;
    private readonly Job _check;
    private readonly Job _count;

    public FaultJobs(BodyStorage storage, TimeProvider time)
    {
        _storage = storage;
        _time = time;
        Uses = new(NewCheck, IsBucketHealthyAsync, TryRepairAsync);
        var checker = new FaultChecker(storage.Bodies.Rows.Engine, Uses, time, storage.Log);
        _check = new("body-fault-check", JobScope.Cluster, Interval, checker.CheckBatchAsync) { WakeDelay = WakeDelay };
        _count = new("body-fault-count", JobScope.Node, Interval, CountAsync) { WakeDelay = TimeSpan.FromSeconds(1) };
    }

    public FaultCheckDependencies Uses { get; }

    public IEnumerable<Job> CreateJobs()
    {
        yield return _check;
        yield return _count;
        if (_storage.Bucket is { Options: var options } && options.AuditInterval > TimeSpan.Zero)
        {
            yield return new BackgroundAudit(_storage, options, _time).CreateJob();
        }
    }

    /// <summary>Tells the jobs that this node has changed the record of faults.</summary>
    public void Wake()
    {
        _check.Wake();
        _count.Wake();
    }

    public ValueTask<FaultTotals> CountAsync(CancellationToken cancellationToken) =>
        _storage.Bodies.Rows.Engine.ReadAsync(BodyFaults.CountAsync, cancellationToken);

    private BodyCheck NewCheck() => new(_storage.Bodies.Rows, _storage.Bodies.Reader.Frames, _storage.Keys);

    private async Task<bool> IsBucketHealthyAsync(CancellationToken cancellationToken)
    {
        if (_storage.Bucket is not { } bucket)
        {
            return true;
        }

        try
        {
            return bucket.State.IsChecked
                && await bucket.Ownership.RenewAsync(isReadOnly: true, cancellationToken).ConfigureAwait(false) is null;
        }
        catch (ObjectStoreException)
        {
            return false;
        }
    }

    private Task<bool> TryRepairAsync(long body, CancellationToken cancellationToken)
    {
        if (_storage.Bucket is not { } bucket)
        {
            return Task.FromResult(false);
        }

        var repair = new BodyRepair(_storage.Bodies.Rows, bucket.Objects, _storage.Keys, _time);
        return repair.TryEarlierPlacesAsync(body, cancellationToken);
    }

    private async Task<JobStep> CountAsync(string position, CancellationToken cancellationToken)
    {
        var totals = await CountAsync(cancellationToken).ConfigureAwait(false);
        _storage.Metrics.Suspected = totals.Suspected;
        _storage.Metrics.Lost = totals.Lost;
        return JobStep.Done;
    }
}
