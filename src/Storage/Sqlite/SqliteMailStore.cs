using System.Diagnostics.Metrics;
using MailCluster.Actors.Jobs;
using MailCluster.Actors.Storage;
using MailCluster.Storage.History;
using MailCluster.Storage.ObjectStorage;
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
using Microsoft.Extensions.Logging.Abstractions;
using SQLitePCL;

namespace MailCluster.Storage.Sqlite;

/// <summary>
/// The embedded store of a single node: one SQLite database in a data directory that this process has locked.
/// </summary>
public sealed class SqliteMailStore : IMailStore
{
    private readonly DataDirectory _directory;
    private readonly Database _database;
    private readonly StorageMetrics _metrics;
    private readonly CommitLane _lane;
    private readonly WriteAheadLog _wal;
    private readonly Writer _writer;
    private readonly Readers _readers;
    private readonly Checkpointer _checkpointer;
    private readonly JobRunner _jobs;
    private readonly FreeList _freeList;
    private readonly PositionKeeper _keeper;
    private int _disposed;

    private SqliteMailStore(
        DataDirectory directory,
        Database database,
        SqliteStoreOptions options,
        TimeProvider time,
        ILogger log,
        IMeterFactory meters,
        FirstIds first,
        (PositionFile File, string History) memory)
    {
        _directory = directory;
        _database = database;
        _metrics = new StorageMetrics(meters);
        _lane = new CommitLane(options, _metrics);
        _wal = new WriteAheadLog(directory.WalPath, options.CheckpointFromOctets);
        var removals = new RemovalStamps();
        var usage = new UsageCache();
        _freeList = new FreeList();
        _freeList.Read(database);
        _readers = new Readers(
            () => StoreFile.Open(directory.DatabasePath, options, options.ReaderCacheKibibytes), options, log,
            _metrics);
        var engine = new SqliteSqlEngine(_readers, _lane, time) { Secrets = Secrets };

        // The sweeper knows all downloads of a single node, so the bodies of an erased user need not wait.
        var removed = new RemovedStore(engine, options.Removed, time, erasedBodiesAge: options.UnreferencedFor);
        var folders = new FolderCache(new FolderStore(engine));
        var context = new WriterContext(
            options, new InlineSealer(), _lane, _wal, time, log, _metrics, removals, folders, new RecentBodies(), usage,
            _freeList);
        var bodies = OpenBodies(context, engine, first.Body);
        Bodies = bodies;
        _writer = new Writer(database, context);
        _writer.Start();
        _checkpointer = new Checkpointer(StoreFile.Open(directory.DatabasePath, options, 64), _writer, context);
        Sweeper = new(bodies, removed, options.Sweeps, _metrics, time, log);
        Sweeper.Add("text-index", stop => engine.WriteAsync(SqliteTextIndex.MergeAsync, stop));
        Sweeper.Add("vacuum", new IncrementalVacuum(_lane, _freeList).RunBatchAsync);
        _keeper = new PositionKeeper(
            memory.File, new StorePosition(memory.History, SqliteHistory.Node, 0, 0, default), () => _writer.Position,
            time);
        Mailboxes = new SqliteMailboxStore(_readers);
        var spool = new SpoolStore(
            engine, new LeasedIds(IdBlocks.Spool, first.Spool, _lane.TryEnqueue).Next, () => _writer.Spooled,
            isSqlite: true);
        Spool = spool;
        Directory = new TwoFormDirectory(new DirectoryStore(engine, removed, time));
        Passwords = new PasswordStore(engine, time);
        Quotas = new QuotaStore(engine, usage);
        Folders = folders;
        Tenants = new TenantStore(engine);
        MessageCache = new MessageCacheStore(engine);
        TextIndex = new SqliteTextIndex(engine);
        Outbound = new OutboundStore(engine);
        SigningKeys = new SigningKeyStore(engine, Secrets);
        StsPolicies = new StsPolicyStore(engine);
        Engine = engine;
        AutoReplies = new AutoReplyStore(engine);
        Trace = new TraceStore(engine, spool.ListOfAsync);
        Removed = removed;
        _metrics.ObserveLane(() => _lane.Octets);
        _metrics.ObserveWal(() => _wal.Octets);
        _metrics.ObserveFreeList(() => _freeList.Octets);
        _jobs = new JobRunner(time, log, JobStore).Start(options.RunsOwnJobs ? Sweeper.Jobs : []);
    }

    public ICommitter Committer => _lane;

    public IMailboxStore Mailboxes { get; }

    public IFolderStore Folders { get; }

    public IBodyStore Bodies { get; }

    public IDirectoryStore Directory { get; }

    public IPasswordStore Passwords { get; }

    public ISpoolStore Spool { get; }

    public IQuotaStore Quotas { get; }

    public ITenantStore Tenants { get; }

    public ITraceStore Trace { get; }

    public IRemovedStore Removed { get; }

    public IMessageCache MessageCache { get; }

    public ITextIndex TextIndex { get; }

    public IOutboundStore Outbound { get; }

    public ISigningKeyStore SigningKeys { get; }

    public IStsPolicyStore StsPolicies { get; }

    public IAutoReplyStore AutoReplies { get; }

    internal SecretProtector Secrets { get; } = new();

    /// <summary>Lets a new store be registered as a service without becoming a member of this class.</summary>
    internal ISqlEngine Engine { get; }

    public string? Fault => _writer.Fault;

    public long ReusableOctets => _freeList.Octets;

    internal StoreSweeper Sweeper { get; }

    internal IJobStore JobStore => new SqliteJobStore(Engine);

    /// <inheritdoc cref="Writer.TryEmptyLogAsync"/>
    internal Task<bool> TryEmptyLogAsync() => _writer.TryEmptyLogAsync();

    /// <exception cref="StoreOpenException">
    /// The store cannot be opened, and nothing was left half written. The message is for the administrator.
    /// </exception>
    public static Task<SqliteMailStore> OpenAsync(
        SqliteStoreOptions options, TimeProvider time, ILoggerFactory loggers, IMeterFactory meters) =>
        // Opening blocks on the disk and may replay the write-ahead log, so it runs on its own thread.
        Task.Factory.StartNew(
            () => Open(options, time, loggers.CreateLogger("MailCluster.Storage"), meters),
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default);

    /// <summary>
    /// Accepts a restore by advancing all counters past any value that the lost commits may have used. The node must be
    /// stopped.
    /// </summary>
    /// <returns>The number of mailboxes.</returns>
    /// <exception cref="StoreOpenException">The node is running, or the database cannot be opened.</exception>
    public static long AcceptRestore(string dataDirectory, TimeProvider time)
    {
        SqliteLibrary.Load();
        using var directory = DataDirectory.Hold(dataDirectory);
        if (!File.Exists(directory.DatabasePath))
        {
            throw new StoreOpenException($"There is no store in {directory.Root}.");
        }

        try
        {
            var options = new SqliteStoreOptions { DataDirectory = dataDirectory };
            using var database = StoreFile.Open(directory.DatabasePath, options, options.WriterCacheKibibytes);
            _ = Migrator.Run(database, time.GetUtcNow());
            return SqliteHistory.Accept(
                database, new PositionFile(directory.Root, NullLogger.Instance).Read(), time.GetUtcNow());
        }
        catch (SqliteFault fault)
        {
            throw StoreFile.Explain(directory.DatabasePath, fault);
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _disposed, 1) != 0)
        {
            return;
        }

        await _jobs.DisposeAsync().ConfigureAwait(false);
        _lane.Close();
        _writer.Join();
        await _keeper.DisposeAsync().ConfigureAwait(false);
        _checkpointer.Dispose();

        // Runs on the thread pool, because the current thread may be a reader on which the last download ended.
        await Task.Run(_readers.Dispose).ConfigureAwait(false);
        _wal.Dispose();

        // Closing the last connection checkpoints the write-ahead log and deletes it.
        _database.Dispose();
        _metrics.Dispose();
        _directory.Dispose();
    }

    private static SqliteMailStore Open(SqliteStoreOptions options, TimeProvider time, ILogger log,
        IMeterFactory meters)
    {
        SqliteLibrary.Load();
        var directory = DataDirectory.Hold(options.DataDirectory);
        Database? database = null;
        try
        {
            database = StoreFile.Open(
                directory.DatabasePath, options, options.WriterCacheKibibytes, create: true);
            var applied = Migrator.Run(database, time.GetUtcNow(), options.BeforeMigration, log);
            var (file, history) = Check(database, directory, log);
            database.Execute("BEGIN IMMEDIATE");
            var first = new FirstIds(
                LeasedIds.Lease(database, IdBlocks.Bodies), LeasedIds.Lease(database, IdBlocks.Spool));
            database.Execute("COMMIT");
            var store = new SqliteMailStore(directory, database, options, time, log, meters, first, (file, history));
            StorageLog.Opened(log, options.DataDirectory, raw.sqlite3_libversion().utf8_to_string(), applied);
            return store;
        }
        catch (Exception thrown)
        {
            database?.Dispose();
            directory.Dispose();
            throw thrown is SqliteFault fault ? StoreFile.Explain(directory.DatabasePath, fault) : thrown;
        }
    }

    private static (PositionFile File, string History) Check(
        Database database, DataDirectory directory, ILogger log)
    {
        var file = new PositionFile(directory.Root, log);
        var found = SqliteHistory.Read(database, directory.DatabasePath);
        return found.RefusalOf(file.Read(), SqliteHistory.Node, directory.Root) is { } refusal
            ? throw new StoreOpenException(refusal)
            : (file, found.Current);
    }

    private SealedBodyStore OpenBodies(WriterContext context, SqliteSqlEngine engine, long firstId)
    {
        var plain = new SqliteBodyStore(
            _readers, new LeasedIds(IdBlocks.Bodies, firstId, _lane.TryEnqueue), context.Removals, context.Bodies);
        var bodies = new SealedBodyStore(
            plain, new(engine, isSqlite: true), Secrets, context.Sealer, context.Options.UnreferencedFor,
            context.Time, context.Log);

        // The plain store does not check for sealed rows, so it must not be used if there can be any.
        _ = _database.Scalar("SELECT has_sealed FROM body_store") == 0 ? null : bodies.Reader;
        return bodies;
    }

    private readonly record struct FirstIds(long Body, long Spool);
}
