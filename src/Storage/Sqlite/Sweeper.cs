using MailCluster.Actors.Storage;
using MailCluster.Actors.Tracing;
using MailCluster.Shared;
using MailCluster.Storage.Bodies;
using Microsoft.Extensions.Logging;

namespace MailCluster.Storage.Sqlite;

/// <summary>
/// Deletes bodies that have been unreferenced for a day, and the chunks of incompletely received messages. It uses
/// small transactions so that mail never waits long, and returns freed pages to the file system.
/// </summary>
internal sealed class Sweeper : IAsyncDisposable
{
    private const int BodiesPerBatch = 64;
    private const int VacuumPages = 256;
    private const int ChunksPerBatch = 64;
    private const int MarksPerBatch = 1000;

    // Removes index rows of mailboxes that no longer have the body, not even among their removed messages.
    private const string ForgetTexts =
        "DELETE FROM indexed_text WHERE body = ?1 "
        + "AND mailbox NOT IN (SELECT abs(mailbox) FROM message WHERE body = ?1)";

    private readonly SqliteStoreOptions _options;
    private readonly CommitLane _lane;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly StorageMetrics _metrics;
    private readonly FreeList _freeList;
    private readonly TextIndexPurge _purge;
    private readonly RemovedStore _removed;
    private readonly CancellationTokenSource _stop = new();
    private readonly PeriodicTimer _timer;
    private readonly Task _loop;

    public Sweeper(WriterContext context, TextIndexPurge purge, RemovedStore removed)
    {
        _removed = removed;
        _purge = purge;
        _options = context.Options;
        _lane = context.Lane;
        _time = context.Time;
        _log = context.Log;
        _metrics = context.Metrics;
        _freeList = context.FreeList;
        _timer = new PeriodicTimer(_options.SweepInterval, _time);
        _loop = RunAsync();
    }

    public required SealedBodyStore Bodies { get; init; }

    /// <summary>Deletes everything that is due. Returns the number of deleted bodies.</summary>
    public async Task<int> SweepAsync(CancellationToken cancellationToken)
    {
        var bodies = 0;
        var staged = 0;
        (int Looked, int Gone) swept;
        while (await WriteAsync(DropRemoved, cancellationToken).ConfigureAwait(false))
        {
        }

        await _removed.SweepAsync(cancellationToken).ConfigureAwait(false);
        do
        {
            swept = await WriteAsync(SweepUnreferenced, cancellationToken).ConfigureAwait(false);
            bodies += swept.Gone;
        }
        while (swept.Looked > 0);

        do
        {
            swept = await WriteAsync(SweepStaged, cancellationToken).ConfigureAwait(false);
            staged += swept.Gone;
        }
        while (swept.Looked > 0);

        await Bodies.SweepAsync(cancellationToken).ConfigureAwait(false);
        while (await WriteAsync(SweepImportMarks, cancellationToken).ConfigureAwait(false))
        {
        }

        while (await WriteAsync(SweepOutbound, cancellationToken).ConfigureAwait(false))
        {
        }

        await _purge.SweepAsync(cancellationToken).ConfigureAwait(false);
        while (await WriteAsync(MergeTextIndex, cancellationToken).ConfigureAwait(false))
        {
        }

        while (await WriteAsync(Vacuum, cancellationToken).ConfigureAwait(false))
        {
        }

        if (bodies + staged > 0)
        {
            _metrics.BodiesSwept.Add(bodies);
            StorageLog.Swept(_log, bodies, staged);
        }

        return bodies + staged;
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        _timer.Dispose();
        await _loop.ConfigureAwait(false);
        _stop.Dispose();
    }

    private static bool MergeTextIndex(Database database) =>
        SqliteSqlEngine.Completed(SqliteTextIndex.MergeAsync(new SqliteQueries(database)));

    private bool Vacuum(Database database)
    {
        _freeList.Read(database);
        // Inserts soon reuse free pages, so vacuuming pays off only when at least a quarter of the file is free.
        var free = database.Scalar("PRAGMA freelist_count");
        if (free < VacuumPages || free * 4 < database.Scalar("PRAGMA page_count"))
        {
            return false;
        }

        database.Get("PRAGMA incremental_vacuum(256)").Run();
        return true;
    }

    private async Task RunAsync()
    {
        try
        {
            while (await _timer.WaitForNextTickAsync(_stop.Token).ConfigureAwait(false))
            {
                try
                {
                    _ = await SweepAsync(_stop.Token).ConfigureAwait(false);
                }
                catch (StoreUnavailableException failed)
                {
                    StorageLog.SweepFailed(_log, failed.Message);
                }
            }
        }
        catch (OperationCanceledException)
        {
            // The store is closing.
        }
    }

    private bool DropRemoved(Database database) => RemovedRows.DropDueMessages(
        database, (_time.GetUtcNow() - _options.Removed.MessagesFor).ToUnixTimeMilliseconds());

    private Task<TResult> WriteAsync<TResult>(Func<Database, TResult> write, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var work = new WriterWork<TResult>(write, touchesMailboxes: false);
        if (!_lane.TryEnqueue(work))
        {
            work.Failed(new StoreUnavailableException("The commit queue is full."));
        }

        return work.Completion;
    }

    private (int Looked, int Gone) SweepUnreferenced(Database database)
    {
        var due =
            Due(database, "SELECT body FROM unreferenced WHERE since <= ? ORDER BY since LIMIT ?",
                _options.UnreferencedFor);
        var erased = new List<long>();
        foreach (var body in due)
        {
            Run(database, ForgetTexts, body);

            // References are checked in the deleting transaction, so no new one can appear in between.
            var reference = database.Get(
                "SELECT 1 FROM message WHERE body = ?1 UNION ALL SELECT 1 FROM spool WHERE body = ?1 "
                + "UNION ALL SELECT 1 FROM body_tail WHERE source = ?1 LIMIT 1");
            reference.Bind(1, body);
            var isReferenced = reference.Step();
            reference.Reset();
            if (isReferenced)
            {
                Run(database, "DELETE FROM unreferenced WHERE body = ?", body);
                continue;
            }

            if (!DropChunks(database, body))
            {
                // A large body is deleted over several transactions. The last one deletes its row.
                break;
            }

            Run(database, "DELETE FROM unreferenced WHERE body = ?", body);
            if (Bodies.IsInUse)
            {
                _ = SqliteSqlEngine.Completed(new SqliteQueries(database).RunAsync(
                    LooseObjects.ReleaseOfBodies, new[] { body }, _time.GetUtcNow().ToUnixTimeMilliseconds()));
            }

            Run(database, "DELETE FROM body WHERE id = ?", body);
            erased.Add(body);
        }

        var (session, now) = (new SqliteQueries(database), _time.GetUtcNow());
        var messages = SqliteSqlEngine.Completed(
            BodyTail.ReleaseAsync(session, [.. erased], (now - _options.UnreferencedFor).ToUnixTimeMilliseconds()));
        if (messages.Length > 0)
        {
            // From now on the message trace is the only record of these bodies.
            _ = SqliteSqlEngine.Completed(TraceStore.WriteAsync(
                session, TracePacking.Erased([.. messages.Select(static body => new BodyId(body))], now)));
        }

        return (due.Count, messages.Length);
    }

    private (int Looked, int Gone) SweepStaged(Database database)
    {
        var due = Due(database, "SELECT body FROM staged WHERE since <= ? ORDER BY since LIMIT ?", _options.StagedFor);
        var gone = 0;
        foreach (var body in due)
        {
            if (!DropChunks(database, body))
            {
                return (due.Count, gone);
            }

            Run(database, "DELETE FROM staged WHERE body = ?", body);
            gone++;
        }

        return (due.Count, gone);
    }

    /// <summary>Deletes one batch of expired import records. Returns true if there may be more.</summary>
    private bool SweepImportMarks(Database database)
    {
        var drop = database.Get(
            "DELETE FROM import_mark WHERE (mailbox, source) IN "
                + "(SELECT mailbox, source FROM import_mark WHERE since <= ? LIMIT ?)");
        drop.Bind(1, (_time.GetUtcNow() - _options.ImportMarksFor).ToUnixTimeMilliseconds());
        drop.Bind(2, MarksPerBatch);
        drop.Run();
        return database.Changes == MarksPerBatch;
    }

    /// <summary>
    /// Deletes one batch of old sending counts and domain failures. Returns true if there may be more.
    /// </summary>
    private bool SweepOutbound(Database database)
    {
        var now = _time.GetUtcNow();
        return Forget(OutboundSql.ForgetSent, OutboundSql.Hour(now - OutboundSql.SentFor))
            | Forget(OutboundSql.ForgetTroubles, (now - OutboundSql.TroublesFor).ToUnixTimeMilliseconds());

        bool Forget(string sql, long before)
        {
            var drop = database.Get(sql.Replace('$', '?') + ")");
            drop.Bind(1, before);
            drop.Bind(2, MarksPerBatch);
            drop.Run();
            return database.Changes == MarksPerBatch;
        }
    }

    private List<long> Due(Database database, string sql, TimeSpan age)
    {
        var rows = database.Get(sql);
        rows.Bind(1, (_time.GetUtcNow() - age).ToUnixTimeMilliseconds());
        rows.Bind(2, BodiesPerBatch);
        var due = new List<long>();
        while (rows.Step())
        {
            due.Add(rows.Long(0));
        }

        rows.Reset();
        return due;
    }

    /// <summary>Deletes one batch of the body's chunks. Returns true if none are left.</summary>
    private static bool DropChunks(Database database, long body)
    {
        var drop = database.Get(
            "DELETE FROM body_chunk WHERE id IN (SELECT id FROM body_chunk WHERE id BETWEEN ? AND ? ORDER BY id "
                + "DESC LIMIT ?)");
        drop.Bind(1, body << UnitWriter.ChunkShift);
        drop.Bind(2, (body << UnitWriter.ChunkShift) + (1 << UnitWriter.ChunkShift) - 1);
        drop.Bind(3, ChunksPerBatch);
        drop.Run();
        return database.Changes < ChunksPerBatch;
    }

    private static void Run(Database database, string sql, long body)
    {
        var statement = database.Get(sql);
        statement.Bind(1, body);
        statement.Run();
    }
}
