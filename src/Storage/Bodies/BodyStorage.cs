using System.Diagnostics.Metrics;
using MailCluster.Actors.Storage;
using MailCluster.Objects;
using Microsoft.Extensions.Logging;

namespace MailCluster.Storage.Bodies;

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

    private readonly ObjectMetrics _metrics;
    private readonly ObjectCache _files;
    private readonly FrameWriter _writer;
    private readonly StagedSealer _sealer;
    private readonly TimeProvider _time;
    private readonly ILogger _log;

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
            Bucket = new(
                options, objects, ownership, new(options, metrics, log),
                new(engine, objects, ownership, options.BackupRetention, time));
        }

        _files = new(Path.Combine(directory, "objects-cache"), settings.Objects?.CacheSize ?? 0, metrics);
        _writer = new(bodies.Rows, new(bodies.Secrets), _files, Bucket, time);
        Unmoved = new(engine, time);
        Mover = new(bodies, _writer, settings.SealsAll, metrics, time);
        _sealer = new(engine, _writer, Unmoved, settings.SealsAll, metrics, time, log);
    }

    public SealedBodyStore Bodies { get; }

    public BodySettings Settings { get; }

    /// <summary>Null if the node has no object store.</summary>
    public Bucket? Bucket { get; }

    public UnmovedBodies Unmoved { get; }

    public BodyMover Mover { get; }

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

    /// <summary>Checks the object store, moves waiting bodies and deletes expired objects, until cancelled.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        using var timer = new PeriodicTimer(RetryInterval, _time);
        var (last, isBusy, isAdvised) = (0L, true, false);
        while (await timer.WaitForNextTickAsync(cancellationToken).ConfigureAwait(false))
        {
            var isDue = last == 0 || _time.GetElapsedTime(last) >= BucketOwnership.RenewalInterval;
            if (!(Unmoved.TakeNews() || isDue || isBusy || Bucket?.State.Problem is not null))
            {
                continue;
            }

            try
            {
                if (isDue || Bucket?.State.Problem is not null)
                {
                    last = _time.GetTimestamp();
                    await CheckAsync(cancellationToken).ConfigureAwait(false);
                }

                if (!isAdvised && Bucket?.State.IsWritable == true)
                {
                    isAdvised = true;
                    if (await Bucket.Objects.AdviseAsync(cancellationToken).ConfigureAwait(false) is { } advice)
                    {
                        BodyLog.Advised(_log, Bucket.Options.Location, advice);
                    }
                }

                isBusy = await MaintainAsync(cancellationToken).ConfigureAwait(false);
            }
            catch (Exception failure) when (failure is StoreUnavailableException or ObjectStoreException)
            {
                isBusy = false;
                if (isDue)
                {
                    BodyLog.MaintenanceFailed(_log, failure.Message);
                }
            }
        }
    }

    /// <summary>Finds out whether the object store works and belongs to this database.</summary>
    public async Task CheckAsync(CancellationToken cancellationToken)
    {
        try
        {
            Bucket?.State.Report(
                await Bucket.Ownership.RenewAsync(Bucket.Options.ReadOnly, cancellationToken).ConfigureAwait(false),
                hasBacklog: Bucket.State.Problem is not null
                    && await Unmoved.CountAsync(cancellationToken).ConfigureAwait(false) > 0);
        }
        catch (ObjectStoreException failure)
        {
            Bucket!.State.Report(failure.Message);
        }
    }

    /// <summary>Moves and deletes what is due, for a limited time. Returns true if work is left.</summary>
    public async Task<bool> MaintainAsync(CancellationToken cancellationToken)
    {
        var (since, moved, deleted) = (_time.GetTimestamp(), 0, 0);
        while (IsInTime() && (_writer.WantsObjects ? _writer.CanPut : Settings.SealsAll && Bucket is null)
            && await Unmoved.ClaimAsync(cancellationToken).ConfigureAwait(false) is [_, ..] due)
        {
            foreach (var body in due)
            {
                moved += await TryMoveAsync(body, cancellationToken).ConfigureAwait(false) ? 1 : 0;
            }
        }

        if (moved > 0)
        {
            BodyLog.Moved(_log, moved);
        }

        _metrics.Unmoved = await Unmoved.CountAsync(cancellationToken).ConfigureAwait(false);
        while (IsInTime() && _writer.CanPut
            && await Bucket!.Collector.DeleteAsync(cancellationToken).ConfigureAwait(false) is > 0 and var count)
        {
            deleted += count;
        }

        if (deleted > 0)
        {
            BodyLog.Deleted(_log, deleted);
        }

        _metrics.AwaitingDeletion = Bucket is null ? null
            : await Bodies.Rows.Engine.ReadAsync(LooseObjects.CountReleasedAsync, cancellationToken)
                .ConfigureAwait(false);
        return !IsInTime() || (_metrics.Unmoved > 0 && _writer.CanPut);

        bool IsInTime() => _time.GetElapsedTime(since) < BucketOwnership.RenewalInterval / 2;
    }

    public void Dispose()
    {
        _sealer.Dispose();
        Bucket?.Objects.Dispose();
    }

    private static IObjectStore Open(ObjectStoreOptions options)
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
