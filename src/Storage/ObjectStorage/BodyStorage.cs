using System.Diagnostics.Metrics;
using MailCluster.Actors.Jobs;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Storage;
using MailCluster.Objects;
using MailCluster.Storage.Repair;
using MailCluster.Storage.Spares;
using Microsoft.Extensions.Logging;

namespace MailCluster.Storage.ObjectStorage;

/// <param name="Objects">Null if the node has no object store.</param>
/// <param name="SealsAll">The value of Store.SealBodies.</param>
internal sealed record BodySettings(string DataDirectory, ObjectStoreOptions? Objects, bool SealsAll);

/// <summary>
/// Puts together the parts that seal bodies and keep them as objects, and does their background work. A node that has
/// neither setting creates it only for the "store" commands.
/// </summary>
internal sealed class BodyStorage : IDisposable
{
    /// <summary>How often an unusable object store is checked, and waiting bodies are looked for.</summary>
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(2);

    /// <summary>How often the queue is read for bodies that other nodes could not store.</summary>
    private static readonly TimeSpan MoveInterval = TimeSpan.FromSeconds(10);

    private readonly ObjectMetrics _metrics;
    private readonly ObjectCache _files;
    private readonly FrameWriter _writer;
    private readonly StagedSealer _sealer;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private long _checked;
    private bool _isAdvised;

    /// <param name="objects">Replaces the object store that the settings describe.</param>
    /// <exception cref="StoreOpenException">The credentials of the object store cannot be read.</exception>
    public BodyStorage(
        SealedBodyStore bodies, BodySettings settings, ObjectMetrics metrics, TimeProvider time, ILogger log,
        IObjectStore? objects = null)
    {
        (Bodies, Settings, _metrics, _time, _log) = (bodies, settings, metrics, time, log);
        var (engine, directory) = (bodies.Rows.Engine, DirectoryOf(settings.DataDirectory));
        if (settings.Objects is { } options)
        {
            objects = new MeteredObjectStore(objects ?? Open(options), metrics, time);
            var ownership = new BucketOwnership(engine, objects, bodies.Rows.IsSqlite ? directory : null, time);
            var spares = new SpareStore(engine, options.CopyLag, time);
            Bucket = new(
                options, new ObjectsWithSpares(objects, spares), ownership, new(options, metrics, log),
                new(engine, objects, ownership, options.BackupRetention, time), spares);
        }

        _files = new(Path.Combine(directory, "objects-cache"), settings.Objects?.CacheSize ?? 0, metrics);
        _writer = new(bodies.Rows, new(bodies.Secrets), _files, Bucket, time);
        SpareCheck = Bucket is null ? null : new(engine, Bucket.Spares, objects!, _files, time, log);
        Unmoved = new(engine, time);
        Mover = new(bodies, _writer, settings.SealsAll, metrics, time);
        _sealer = new(engine, _writer, Unmoved, settings.SealsAll, metrics, time, log);
        Faults = new(this, time);
        bodies.FailedReads.Recorded += Faults.Wake;
    }

    public SealedBodyStore Bodies { get; }

    public BodySettings Settings { get; }

    /// <summary>Null if the node has no object store.</summary>
    public Bucket? Bucket { get; }

    /// <summary>Null if the node has no object store.</summary>
    public SpareCheck? SpareCheck { get; }

    public UnmovedBodies Unmoved { get; }

    public BodyMover Mover { get; }

    public FaultJobs Faults { get; }

    /// <summary>The requests for packs that were started ahead of their reads.</summary>
    public PendingWork Prefetches { get; } = new();

    public BodyReplacer Replacer =>
        new(Bodies.Rows, _writer, Bucket is null && !Settings.SealsAll ? null : Unmoved, _time);

    public BodyKeys Keys => _writer.Keys;

    public ObjectMetrics Metrics => _metrics;

    public ILogger Log => _log;

    /// <summary>Returns the form of the data directory's path that the owner marker holds.</summary>
    public static string DirectoryOf(string dataDirectory) =>
        Path.TrimEndingDirectorySeparator(Path.GetFullPath(dataDirectory));

    public static BodyStorage Create(
        SealedBodyStore bodies, BodySettings settings, IMeterFactory meters, TimeProvider time,
        ILoggerFactory loggers) =>
        new(bodies, settings, new(meters), time, loggers.CreateLogger("MailCluster.Objects"));

    /// <summary>Starts sealing new bodies. An object store that cannot be used does not prevent the start.</summary>
    public async Task StartAsync(ICommitter committer, CancellationToken cancellationToken)
    {
        var writes = Settings.SealsAll || _writer.WantsObjects;
        if (writes)
        {
            await Bodies.Rows.MarkSealedAsync(cancellationToken).ConfigureAwait(false);
        }

        Bodies.Use(
            new(Bodies.Rows, _writer.Keys, Bucket?.Objects, Bucket is null ? null : _files, _metrics)
            {
                State = Bucket?.State,
                Packs = Bucket is null ? null : new(Bucket.Objects, Keys, _files, _metrics, Prefetches, _time),
            },
            writes ? new(_sealer, _files, committer, _time, _log) : null);
        if (Settings.SealsAll)
        {
            Bodies.Inline.Start(_writer.Keys);
        }

        if (Bucket is not null)
        {
            _ = await Bucket.Ownership.IdentifyAsync(cancellationToken).ConfigureAwait(false);
            await CheckAsync(cancellationToken).ConfigureAwait(false);
        }
    }

    public IEnumerable<Job> CreateJobs()
    {
        var move = Writing("body-move", MoveInterval, MoveBatchAsync);
        yield return move;
        yield return new("body-store-check", JobScope.Node, RetryInterval, (_, stop) => WatchAsync(move, stop))
        {
            FirstDelay = RetryInterval, LogFailure = LogFailure,
        };
        if (Bucket is not null)
        {
            yield return Writing("object-deletion", BucketOwnership.RenewalInterval, DeleteBatchAsync);
        }

        Job Writing(string name, TimeSpan interval, JobBatch batch) => new(name, JobScope.Cluster, interval, batch)
        {
            FirstDelay = RetryInterval, HasOutsideEffects = Bucket is not null,
            IsPaused = Bucket is { Options.ReadOnly: true }, LogFailure = LogFailure,
        };

        void LogFailure(Exception failure) => BodyLog.MaintenanceFailed(_log, failure.Message);
    }

    /// <summary>Finds out whether the object store works and belongs to this database.</summary>
    public async Task CheckAsync(CancellationToken cancellationToken)
    {
        if (Bucket is null)
        {
            return;
        }

        try
        {
            var isReadOnly = Bucket.Options.ReadOnly;
            var problem = await Bucket.Ownership.RenewAsync(isReadOnly, cancellationToken).ConfigureAwait(false);
            var hasBacklog = Bucket.State.Problem is not null
                && await Unmoved.CountAsync(cancellationToken).ConfigureAwait(false) > 0;
            _metrics.Unclaimed = problem is null || isReadOnly ? 0 : 1;
            Bucket.State.Report(problem, hasBacklog);
        }
        catch (ObjectStoreException failure)
        {
            Bucket.State.Report(failure.Message);
        }

        _ = await ReadAgeAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Also updates this node's metric, because any node may have found the bucket outdated.</summary>
    public async Task<BucketAge> ReadAgeAsync(CancellationToken cancellationToken)
    {
        var age = await Bodies.Rows.Engine.ReadAsync(BucketAge.ReadAsync, cancellationToken).ConfigureAwait(false);
        Bucket?.State.ReportAge(age);
        return age;
    }

    /// <summary>A failure frees the job for a node that can reach the bucket.</summary>
    public void RequireWritableBucket()
    {
        if (Bucket is not null && !_writer.CanPut)
        {
            throw new StoreUnavailableException("The object store is not writable. Run \"mailcluster store status\".");
        }
    }

    public void Dispose()
    {
        Bodies.FailedReads.Recorded -= Faults.Wake;
        _sealer.Dispose();
        Bucket?.Objects.Dispose();
    }

    public static IObjectStore Open(ObjectStoreOptions options)
    {
        try
        {
            return ObjectStores.Open(options);
        }
        catch (ObjectStoreException failure)
        {
            throw new StoreOpenException(failure.Message, failure);
        }
    }

    /// <summary>Checks the object store and updates the metrics: once a minute, or often during a problem.</summary>
    private async Task<JobStep> WatchAsync(Job move, CancellationToken cancellationToken)
    {
        var isDue = _checked == 0 || _time.GetElapsedTime(_checked) >= BucketOwnership.RenewalInterval
            || Bucket?.State.Problem is not null;
        if (isDue)
        {
            _checked = _time.GetTimestamp();
            Bodies.DiscardAbandonedFiles();
            await CheckAsync(cancellationToken).ConfigureAwait(false);
            _metrics.AwaitingDeletion = Bucket is null ? null
                : await Bodies.Rows.Engine.ReadAsync(LooseObjects.CountReleasedAsync, cancellationToken)
                    .ConfigureAwait(false);
        }

        if (Unmoved.TakeNews() || isDue || _metrics.Unmoved > 0)
        {
            _metrics.Unmoved = await Unmoved.CountAsync(cancellationToken).ConfigureAwait(false);
            if (_metrics.Unmoved > 0 && (Bucket is null || _writer.CanPut))
            {
                move.Wake();
            }
        }

        if (!_isAdvised && Bucket?.State.IsWritable == true)
        {
            _isAdvised = true;
            if (await Bucket.Objects.AdviseAsync(cancellationToken).ConfigureAwait(false) is { } advice)
            {
                BodyLog.Advised(_log, Bucket.Options.Location, advice);
            }
        }

        return JobStep.Done;
    }

    private async Task<JobStep> MoveBatchAsync(string position, CancellationToken cancellationToken)
    {
        RequireWritableBucket();
        var (due, moved) = (await Unmoved.TakeDueAsync(cancellationToken).ConfigureAwait(false), 0);
        foreach (var body in due)
        {
            moved += await TryMoveAsync(body, cancellationToken).ConfigureAwait(false) ? 1 : 0;
        }

        if (moved > 0)
        {
            BodyLog.Moved(_log, moved);
        }

        return JobStep.MoreIf(!due.IsEmpty);
    }

    private async Task<JobStep> DeleteBatchAsync(string position, CancellationToken cancellationToken)
    {
        // The collector checks the owner itself. It also runs after a failed write, because the bucket may be full.
        var deleted = await Bucket!.Collector.DeleteAsync(cancellationToken).ConfigureAwait(false);
        if (deleted > 0)
        {
            BodyLog.Deleted(_log, deleted);
            return JobStep.More();
        }

        RequireWritableBucket();
        return JobStep.Done;
    }

    private async Task<bool> TryMoveAsync(long id, CancellationToken cancellationToken)
    {
        if (_writer.WantsObjects && !_writer.CanPut)
        {
            return false;
        }

        var body = await Bodies.Rows.FindFormAsync(id, cancellationToken).ConfigureAwait(false);
        try
        {
            var isNeeded = body is not null && Mover.NeedsMove(body, _writer.WantsObjects);
            var isMoved = isNeeded
                && await Mover.MoveAsync(body!, _writer.WantsObjects, cancellationToken).ConfigureAwait(false);
            if (isMoved || !isNeeded)
            {
                await Unmoved.RemoveAsync(id, body is not null, cancellationToken).ConfigureAwait(false);
            }

            return isMoved;
        }
        catch (StoreUnavailableException failure)
        {
            BodyLog.MaintenanceFailed(_log, failure.Message);
            return false;
        }
    }
}
