using System.Diagnostics.Metrics;
using System.Globalization;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Jobs;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Cluster;
using MailCluster.Storage.History;
using MailCluster.Storage.ObjectStorage;
using MailCluster.Storage.Postgres.FullText;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Accounts;
using MailCluster.Storage.Stores.Diagnosis;
using MailCluster.Storage.Stores.Mailboxes;
using MailCluster.Storage.Stores.Outbound;
using MailCluster.Storage.Stores.Outbound.Dkim;
using MailCluster.Storage.Stores.Terms;
using MailCluster.Storage.Sweeps;
using Microsoft.Extensions.Logging;
using Npgsql;

namespace MailCluster.Storage.Postgres;

/// <summary>The PostgreSQL mail store of one cluster node.</summary>
public sealed class PostgresMailStore : IMailStore, IFenceTaker
{
    private static readonly TimeSpan CountInterval = TimeSpan.FromSeconds(10);

    /// <summary>A database that finishes no read for this long is paused, which is not overload.</summary>
    private static readonly TimeSpan ReadStall = TimeSpan.FromSeconds(1);

    private readonly PostgresDatabase _database;
    private readonly PostgresStoreOptions _options;
    private readonly SemaphoreSlim _taking = new(1, 1);
    private readonly List<LaneWriter> _writers = [];
    private readonly Availability _availability;
    private readonly CommitQueue _queue;
    private readonly SpoolCount _spool = new();
    private readonly StorageMetrics _metrics;
    private readonly TimeProvider _time;
    private DatabaseSource _lanes = null!;
    private DatabaseSource _reads = null!;
    private NodePeer _node;
    private ReadPool? _pool;
    private ChangeFeed _feed = null!;
    private ChangeTokens _changeTokens = null!;
    private JobRunner? _jobs;
    private PositionKeeper? _keeper;
    private long _retiredPosition;

    private PostgresMailStore(
        PostgresDatabase database, PostgresStoreOptions options, TimeProvider time, ILogger log, IMeterFactory meters)
    {
        _database = database;
        _options = options;
        _time = time;
        _metrics = new StorageMetrics(meters);
        _availability = new Availability(time, log);

        // Pacing uses the system clock, because commits take real time whichever clock dates the mail.
        _queue = new CommitQueue(options, _metrics, TimeProvider.System);
        _metrics.ObserveLane(() => _queue.Octets);
    }

    public ICommitter Committer => _queue;

    public IMailboxStore Mailboxes { get; private set; } = null!;

    public IBodyStore Bodies { get; private set; } = null!;

    public IDirectoryStore Directory { get; private set; } = null!;

    public IPasswordStore Passwords { get; private set; } = null!;

    public ISpoolStore Spool { get; private set; } = null!;

    public IQuotaStore Quotas { get; private set; } = null!;

    public IFolderStore Folders { get; private set; } = null!;

    public ITenantStore Tenants { get; private set; } = null!;

    public ITraceStore Trace { get; private set; } = null!;

    public IRemovedStore Removed { get; private set; } = null!;

    public IMessageCache MessageCache { get; private set; } = null!;

    public ITextIndex TextIndex { get; private set; } = null!;

    public IOutboundStore Outbound { get; private set; } = null!;

    public ISigningKeyStore SigningKeys { get; private set; } = null!;

    public IStsPolicyStore StsPolicies { get; private set; } = null!;

    public IAutoReplyStore AutoReplies { get; private set; } = null!;

    internal SecretProtector Secrets { get; } = new();

    /// <summary>Lets a new store be registered as a service without becoming a member of this class.</summary>
    internal ISqlEngine Engine { get; private set; } = null!;

    internal QuestionChannel Questions { get; private set; } = null!;

    internal Cluster.NodeReports Reports { get; private set; } = null!;

    public string? Fault => _availability.Fault;

    public bool IsAway => _availability.IsUnavailable;

    /// <summary>True if the database has lost commits, so that this node has stopped writing.</summary>
    public bool IsSetBack => _availability.IsRolledBack;

    public long ReusableOctets => 0;

    internal StoreSweeper Sweeper { get; private set; } = null!;

    internal IJobStore JobStore => new PostgresJobStore(Engine, () => _node);

    /// <summary>
    /// The application_name of the connections of one node incarnation. A node that takes over terminates them first.
    /// </summary>
    public static string ApplicationName(NodePeer node) => string.Create(
        CultureInfo.InvariantCulture, $"mailcluster/{node.Id.Value}/{node.Incarnation.Value}");

    /// <param name="fence">The node's identity from joining. Writes are refused once it is down or replaced.</param>
    /// <exception cref="StoreOpenException">The database cannot be written to.</exception>
    public static async Task<PostgresMailStore> OpenAsync(
        PostgresDatabase database, NodePeer fence, PostgresStoreOptions options, TimeProvider time,
        ILoggerFactory log, IMeterFactory meters, CancellationToken cancellationToken)
    {
        var logger = log.CreateLogger("MailCluster.Store");
        var store = new PostgresMailStore(database, options, time, logger, meters);
        try
        {
            await store.StartAsync(fence, logger, cancellationToken).ConfigureAwait(false);
            return store;
        }
        catch (Exception thrown) when (
            PostgresErrors.IsOfDatabase(thrown) || thrown is StoreUnavailableException or TimeoutException)
        {
            await store.DisposeAsync().ConfigureAwait(false);
            throw new StoreOpenException(
                $"The database {database.Place} cannot be used: {PostgresErrors.Text(thrown)}", thrown);
        }
        catch (StoreOpenException)
        {
            await store.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Starts saving the commit position in the data directory. Call it once, after opening.</summary>
    public void Remember(PostgresHistory history) => _keeper = new PositionKeeper(
        history.File,
        new StorePosition(history.Current, history.Node, _node.Id.Value, 0, default),
        () => _retiredPosition + DurableTokens(_node).Sum(static token => token.Commits),
        _time);

    /// <summary>Commits the complete write batches if the database accepts them, and fails the rest.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_jobs is not null)
        {
            await _jobs.DisposeAsync().ConfigureAwait(false);
        }

        _database.Ages.Expired -= WakeWriters;
        _queue.Close();
        foreach (var writer in _writers)
        {
            await writer.DisposeAsync().ConfigureAwait(false);
        }

        if (_keeper is not null)
        {
            await _keeper.DisposeAsync().ConfigureAwait(false);
        }

        foreach (var entry in _queue.Drain())
        {
            entry.Unit.End(CommitOutcome.StoreFailed);
        }

        if (_feed is not null)
        {
            await _feed.DisposeAsync().ConfigureAwait(false);
        }

        _pool?.Dispose();
        await _lanes.DisposeAsync().ConfigureAwait(false);
        await _reads.DisposeAsync().ConfigureAwait(false);
        _taking.Dispose();

        _metrics.Dispose();
    }

    /// <summary>
    /// Switches the store to a new incarnation of the node, after the running commits have finished. New connections
    /// carry that incarnation's name, and commits are refused once it is down or replaced.
    /// </summary>
    public async Task TakeAsync(NodePeer peer)
    {
        await _taking.WaitAsync().ConfigureAwait(false);
        try
        {
            if (peer == _node)
            {
                return;
            }

            if (peer.Id != _node.Id)
            {
                _availability.ReportRollback(
                    $"The database was restored from a backup and has no record of this node. {StoreHistory.Remedy}");
            }

            var oldLanes = _lanes;
            var oldReads = _reads;
            CreateSources(peer);
            await Task.WhenAll(_writers.Select(writer => writer.TakeAsync(_lanes, peer))).ConfigureAwait(false);
            _feed.Take(_reads);
            _pool!.Take(_reads);
            _node = peer;
            _availability.NodeTaken();
            await oldLanes.DisposeAsync().ConfigureAwait(false);
            await oldReads.DisposeAsync().ConfigureAwait(false);
        }
        finally
        {
            _taking.Release();
        }
    }

    /// <summary>Waits as long as a new read would wait for a connection, but at most a second.</summary>
    internal Task WaitForQueuedReadsAsync() => _pool!.Connections.WaitForQueueAsync(ReadStall);

    private void CreateSources(NodePeer node)
    {
        var silence = (int)Math.Ceiling(_options.Silence.TotalSeconds);
        var name = ApplicationName(node);
        _lanes = _database.CreateSource(name, settings =>
        {
            settings.Pooling = false;
            settings.Timeout = silence;
            settings.CommandTimeout = silence;
        });
        _reads = _database.CreateSource(name, settings =>
        {
            settings.Pooling = false;
            settings.Timeout = silence;
            settings.CommandTimeout = silence;
            settings.MaxAutoPrepare = 96;
            settings.AutoPrepareMinUsages = 2;
        });
    }

    private async Task StartAsync(NodePeer fence, ILogger log, CancellationToken cancellationToken)
    {
        var options = _options;
        CreateSources(fence);
        _node = fence;
        var dependencies = new WriterDependencies(options, _queue, _availability, _spool, _time, log, _metrics);
        var inline = new InlineSealer();
        for (var lane = 0; lane < options.CommitConnections; lane++)
        {
            var writer = CreateWriter(lane, inline, dependencies);
            _writers.Add(writer);
            if (await writer.OpenAsync(_lanes, fence).ConfigureAwait(false) is { } fault)
            {
                throw new StoreOpenException($"The database {_database.Place} is not writable: {fault}");
            }
        }

        var pool = new ReadPool(_reads, options, _availability, _metrics);
        _pool = pool;
        _database.Spares = pool.Connections;
        (_retiredPosition, _changeTokens) = await pool.ReadAsync(ReadEarlierTokensAsync, fence, cancellationToken)
            .ConfigureAwait(false);
        var feed = new ChangeFeed(_reads, ApplicationName(fence), _availability, options, WatchedBeat(fence), log);
        _feed = feed;
        var bodies = await pool.ReadAsync(PostgresIds.LeaseAsync, IdBlocks.Bodies, cancellationToken)
            .ConfigureAwait(false);
        var spooled = await pool.ReadAsync(PostgresIds.LeaseAsync, IdBlocks.Spool, cancellationToken)
            .ConfigureAwait(false);
        Mailboxes = new PostgresMailboxStore(pool);
        var engine = new PostgresSqlEngine(pool, feed, _changeTokens, options, _time) { Secrets = Secrets };
        var plain = new PostgresBodyStore(pool, new PostgresIds(IdBlocks.Bodies, bodies, pool));
        var sealedBodies = new SealedBodyStore(
            plain, new(engine, isSqlite: false), Secrets, inline, options.UnreferencedFor, _time, log);
        Bodies = sealedBodies;
        var removed = new RemovedStore(engine, options.Removed, _time);
        Directory = new TwoFormDirectory(new DirectoryStore(engine, removed, _time));
        Removed = removed;
        Passwords = new PasswordStore(engine, _time);
        var spool = new SpoolStore(
            engine, new PostgresIds(IdBlocks.Spool, spooled, pool).Next, () => _spool.Value, isSqlite: false);
        Spool = spool;
        Quotas = new QuotaStore(engine);
        Folders = new FolderStore(engine);
        Tenants = new TenantStore(engine, IndexLocks.AwaitWrites);
        MessageCache = new MessageCacheStore(engine);
        TextIndex = new PostgresTextIndex(engine, log);
        Outbound = new OutboundStore(engine);
        SigningKeys = new SigningKeyStore(engine, Secrets);
        StsPolicies = new StsPolicyStore(engine);
        Engine = engine;
        Questions = new QuestionChannel(pool, feed);
        Reports = new(pool, () => _node);
        AutoReplies = new AutoReplyStore(engine);
        Trace = new TraceStore(engine, spool.ListOfAsync);
        await feed.StartAsync().ConfigureAwait(false);
        await CountSpoolAsync("", cancellationToken).ConfigureAwait(false);
        await CreateJobsAsync(sealedBodies, removed, log, cancellationToken).ConfigureAwait(false);
        foreach (var writer in _writers)
        {
            writer.Start();
        }
    }

    private LaneWriter CreateWriter(int lane, InlineSealer inline, WriterDependencies dependencies)
    {
        var batch = new CommitBatch(inline);
        var timeoutSeconds = (int)Math.Ceiling(_options.Silence.TotalSeconds);
        var connection = new CommitConnection(
            () => new CommitStatements(batch.Columns, lane, _options, timeoutSeconds), lane, _options.Silence);
        return new LaneWriter(lane, batch, connection, dependencies);
    }

    /// <summary>Adds the check for a rollback, so that it also runs before writes resume after an outage.</summary>
    private Func<NpgsqlConnection, CancellationToken, Task> WatchedBeat(NodePeer node)
    {
        var watch = new RollbackWatch(_availability, () => DurableTokens(node));
        return async (connection, stop) =>
        {
            await watch.CheckAsync(new PostgresQueries(connection, stop)).ConfigureAwait(false);
            await _database.Primary.CheckAsync(connection, stop).ConfigureAwait(false);
        };
    }

    private IEnumerable<CommitToken> DurableTokens(NodePeer node) => _writers
        .Select((writer, lane) => new CommitToken(node.Id.Value, lane, writer.Position))
        .Concat(_changeTokens.Durable);

    /// <summary>Lets idle writers replace their old connections.</summary>
    private void WakeWriters()
    {
        for (var lane = 0; lane < _writers.Count; lane++)
        {
            _queue.Wake(lane);
        }
    }

    /// <summary>
    /// Also counts the commits of the connections that a higher CommitConnections once used. The check for a restored
    /// database adds up all of a node's connections, so the saved position must include them.
    /// </summary>
    private async ValueTask<(long Retired, ChangeTokens Changes)> ReadEarlierTokensAsync(
        NpgsqlConnection connection, NodePeer node, CancellationToken cancellationToken)
    {
        var session = new PostgresQueries(connection, cancellationToken);
        var changes = await ChangeTokens.ReadAsync(session, node.Id.Value).ConfigureAwait(false);
        var retired = await Sql.ScalarAsync<long>(
            connection,
            "SELECT coalesce(sum(token), 0)::bigint FROM commit_token WHERE node = $1 AND lane >= $2 AND lane < $3",
            cancellationToken, node.Id.Value, _options.CommitConnections, ChangeTokens.FirstLane).ConfigureAwait(false);
        return (retired, changes);
    }

    private async Task CreateJobsAsync(
        SealedBodyStore bodies, RemovedStore removed, ILogger log, CancellationToken cancellationToken)
    {
        var probe = new DatabaseProbe(_database, _pool!, _time);
        await probe.StartAsync(cancellationToken).ConfigureAwait(false);
        _metrics.ObserveDatabase(probe, _availability);
        _database.Ages.Expired += WakeWriters;
        Sweeper = new(bodies, removed, _options.Sweeps, _metrics, _time, log);
        Sweeper.Add("text-index", new TextIndexSweeper(Engine, _time).SweepBatchAsync);
        Sweeper.Add("counter-merge", stop => CounterMerge.RunBatchAsync(Engine, stop));
        Sweeper.Add(AutovacuumSettings.CreateJob(Engine, _options.Sweeps.Interval * 5));
        Sweeper.Add(new("queue-length", JobScope.Node, CountInterval, CountSpoolAsync) { FirstDelay = CountInterval });
        Sweeper.Add(probe.CreateJob());
        _jobs = _options.RunsOwnJobs ? new JobRunner(_time, log, JobStore).Start(Sweeper.Jobs) : null;
    }

    private async Task<JobStep> CountSpoolAsync(string position, CancellationToken cancellationToken)
    {
        var mark = _spool.Mark();
        _spool.Counted(await Engine.ReadCounterAsync(Counters.Spool, cancellationToken).ConfigureAwait(false), mark);
        return JobStep.Done;
    }
}
