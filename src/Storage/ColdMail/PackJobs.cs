using MailCluster.Actors.Cluster;
using MailCluster.Actors.Jobs;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;
using MailCluster.Shared.Mailboxes;
using MailCluster.Storage.ObjectStorage;

namespace MailCluster.Storage.ColdMail;

/// <summary>
/// The jobs that pack cold mail and rewrite sparse packs. Each node works for the mailboxes that it owns. Rewriting
/// goes on when packing is turned off, because users still delete packed mail.
/// </summary>
internal sealed class PackJobs
{
    private const long RowsPerPage = 1000;

    private static readonly TimeSpan PackingIntervalMax = TimeSpan.FromHours(6);
    private static readonly TimeSpan RewritingIntervalMax = TimeSpan.FromMinutes(10);

    /// <summary>A mailbox collects cold mail for up to this time, so that a pack holds many messages.</summary>
    private static readonly TimeSpan CollectingMax = TimeSpan.FromDays(30);

    private readonly BodyStorage _storage;
    private readonly IShardHomes? _owners;
    private readonly TimeProvider _time;
    private readonly PackPass _packing;
    private readonly PackPass _rewriting;

    /// <param name="storage">It must have a bucket.</param>
    /// <param name="owners">Null on a single node.</param>
    public PackJobs(BodyStorage storage, TimeProvider time, IShardHomes? owners = null)
    {
        _storage = storage;
        _owners = owners;
        _time = time;
        var writer = new PackWriter(
            Engine, storage.Bucket!.Objects, storage.Keys, NewName, PackLimits.Default, storage.Bucket.Spares, time);
        var packer = new MailboxPacker(storage.Bodies.Rows, writer, MoveToObjectsAsync, storage.Log);
        var retryAfter = QuarterOfAge(RewritingIntervalMax);
        _packing = new(new Packing(this, packer), retryAfter, time);
        _rewriting = new(new Rewriting(this, new(Engine, writer, time, storage.Log)), retryAfter, time);
    }

    public PackPassState PackingState => _packing.State;

    private ObjectStoreOptions Options => _storage.Bucket!.Options;

    private ISqlEngine Engine => _storage.Bodies.Rows.Engine;

    public IEnumerable<Job> CreateJobs()
    {
        if (Options.PackAfter > TimeSpan.Zero)
        {
            yield return Create("mail-packing", JobScope.Shard, _packing, QuarterOfAge(PackingIntervalMax));
        }

        yield return Create("pack-rewriting", JobScope.Shard, _rewriting, QuarterOfAge(RewritingIntervalMax));
    }

    private Job Create(string name, JobScope scope, PackPass pass, TimeSpan interval) =>
        new(name, scope, interval, (_, stop) => StepAsync(pass, stop))
        {
            CanWait = true,
            HasOutsideEffects = true,
            IsPaused = Options.ReadOnly,
            LogFailure = failure => BodyLog.MaintenanceFailed(_storage.Log, failure.Message),
        };

    private TimeSpan QuarterOfAge(TimeSpan max) => Options.PackAfter == TimeSpan.Zero
        ? max
        : TimeSpan.FromTicks(Math.Clamp(Options.PackAfter.Ticks / 4, TimeSpan.TicksPerSecond, max.Ticks));

    private async Task<JobStep> StepAsync(PackPass pass, CancellationToken cancellationToken)
    {
        try
        {
            return await pass.StepAsync(cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            // The runner counts every listing as a success, so a job whose packs all fail is never overdue.
            var problem = _packing.State.Problem ?? _rewriting.State.Problem;
            _storage.Metrics.PackingFailing = problem is null ? 0 : 1;
        }
    }

    private void RequireWritable()
    {
        _storage.RequireWritableBucket();
        if (!_storage.Keys.CanSeal)
        {
            throw new StoreUnavailableException("Some nodes lack the master key.");
        }
    }

    private PackName NewName()
    {
        var id = _storage.Bodies.NextId().Value;
        return new(id, ObjectNames.OfPack(_storage.Bucket!.Ownership.Store, id));
    }

    private async Task<bool> MoveToObjectsAsync(BodyForm body, CancellationToken cancellationToken)
    {
        var started = _time.GetTimestamp();
        var isMoved = await _storage.Mover.MoveAsync(body, toObjects: true, cancellationToken).ConfigureAwait(false);
        await PaceAsync(started, body.Octets, cancellationToken).ConfigureAwait(false);
        return isMoved;
    }

    private bool IsOwn(long mailbox) =>
        _owners is null || _owners.Find(new ShardId(0, new MailboxId(mailbox).Shard)).Kind == HomeKind.Here;

    /// <summary>Writes a pack, unless the shard has moved since the task was listed.</summary>
    private async Task<PackResult> WriteAsync(PackTask task, Func<Task<PackResult>> write, CancellationToken stop)
    {
        if (!IsOwn(task.Mailbox))
        {
            return default;
        }

        var started = _time.GetTimestamp();
        var result = await write().ConfigureAwait(false);
        await PaceAsync(started, result.Octets, stop).ConfigureAwait(false);
        return result;
    }

    /// <summary>Waits until work on these bytes has taken as long as the rate requires.</summary>
    private Task PaceAsync(long started, long octets, CancellationToken cancellationToken)
    {
        var ahead = TimeSpan.FromSeconds((double)octets / Options.PackRate) - _time.GetElapsedTime(started);
        return ahead > TimeSpan.Zero ? Task.Delay(ahead, _time, cancellationToken) : Task.CompletedTask;
    }

    private sealed class Packing(PackJobs jobs, MailboxPacker packer) : IPackWork
    {
        private DateTimeOffset Limit => jobs._time.GetUtcNow() - jobs.Options.PackAfter;

        public async Task<PackTaskPage> ListAsync(long after, CancellationToken cancellationToken)
        {
            var page = await jobs.Engine.ReadByIndexAsync(
                session => PackPositions.ListMailboxesAsync(session, after, RowsPerPage), cancellationToken)
                .ConfigureAwait(false);
            long[] own = [.. page.Where(jobs.IsOwn)];
            var age = ColdAge.Before(Limit - jobs.QuarterOfAge(CollectingMax));
            var due = await DueMailboxes.ListAsync(jobs.Engine, own, age, cancellationToken).ConfigureAwait(false);
            var tasks = due.Select(static mailbox => new PackTask(mailbox, mailbox));
            return new(tasks, page.Length == RowsPerPage ? page[^1] : null);
        }

        public void RequireReady() => jobs.RequireWritable();

        public async Task<bool> RunAsync(PackTask task, CancellationToken cancellationToken)
        {
            var result = await jobs.WriteAsync(
                task, () => packer.PackAsync(task.Id, ColdAge.Before(Limit), cancellationToken), cancellationToken)
                .ConfigureAwait(false);
            jobs._storage.Metrics.Packed.Add(result.Bodies);
            return result.HasMore;
        }
    }

    private sealed class Rewriting(PackJobs jobs, PackRewriter rewriter) : IPackWork
    {
        public async Task<PackTaskPage> ListAsync(long after, CancellationToken cancellationToken)
        {
            var page = await jobs.Engine.ReadByIndexAsync(
                session => PackRows.ListSparseAsync(session, after, RowsPerPage), cancellationToken)
                .ConfigureAwait(false);
            var tasks = page.Where(pack => jobs.IsOwn(pack.Mailbox))
                .Select(static pack => new PackTask(pack.Id, pack.Mailbox));
            return new(tasks, page.Length == RowsPerPage ? page[^1].Id : null);
        }

        public void RequireReady() => jobs.RequireWritable();

        public async Task<bool> RunAsync(PackTask task, CancellationToken cancellationToken)
        {
            var result = await jobs.WriteAsync(
                task, () => rewriter.RewriteAsync(task.Id, cancellationToken), cancellationToken).ConfigureAwait(false);
            jobs._storage.Metrics.Repacked.Add(result.Bodies);
            return false;
        }
    }
}
