using MailCluster.Actors.Storage;
using MailCluster.Storage.ObjectStorage;
using MailCluster.Storage.Stores.Outbound;
using MailCluster.Storage.Stores.Terms;
using Microsoft.Extensions.Logging;

namespace MailCluster.Storage.Sqlite;

/// <summary>The dependencies of the writer, apart from its connection.</summary>
internal sealed record WriterContext(
    SqliteStoreOptions Options,
    InlineSealer Sealer,
    CommitLane Lane,
    WriteAheadLog Wal,
    TimeProvider Time,
    ILogger Log,
    StorageMetrics Metrics,
    RemovalStamps Removals,
    FolderCache Folders,
    RecentBodies Bodies,
    UsageCache Usage,
    FreeList FreeList);

/// <summary>
/// The single SQLite writer thread. It commits the complete write batches at the head of the queue as one transaction
/// with one sync, then reports their outcomes. Write batches that arrive meanwhile form the next transaction, which
/// starts when <see cref="CommitPace"/> allows.
/// </summary>
internal sealed class Writer
{
    private static readonly TimeSpan ProbeInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan FaultLogInterval = TimeSpan.FromSeconds(10);

    private readonly WriterContext _context;
    private readonly Database _database;
    private readonly CounterCache _counters;
    private readonly UnitWriter _units;
    private readonly Statement _begin;
    private readonly Statement _commit;

    /// <summary>Counts the commit in the database; see <see cref="Position"/>.</summary>
    private readonly Statement _token;
    private readonly Queue<LaneEntry> _waiting = [];

    /// <summary>The write batches of the current transaction.</summary>
    private readonly List<CommitUnit> _batch = [];
    private readonly List<(CommitUnit Unit, string Reason)> _refused = [];
    private readonly CommitPace _pace;
    private readonly Thread _thread;
    private string? _fault;
    private long _spooled;
    private long _faultLogged;

    /// <summary>True if a failure was logged, so that the recovery is logged too.</summary>
    private bool _recoveryIsDue;

    /// <summary>True if <see cref="CopyRest"/> has asked for a checkpoint.</summary>
    private bool _copyRest;

    /// <summary>The pending request of <see cref="TryEmptyLogAsync"/>, if there is one.</summary>
    private TaskCompletionSource<bool>? _emptied;
    private long _position;

    public Writer(Database database, WriterContext context)
    {
        _context = context;
        _database = database;
        _pace = new CommitPace(context.Time);
        _counters = new CounterCache(database, context.Options.TombstonesPerMailbox);
        _units = new UnitWriter(database, _counters, context.Options.Removed, context.Time, context.Sealer);
        _begin = database.Get("BEGIN IMMEDIATE");
        _commit = database.Get("COMMIT");
        _spooled = database.Scalar(Counters.Spool);
        _position = database.Scalar("SELECT token FROM commit_token WHERE lane = 0");
        _token = database.Get("UPDATE commit_token SET token = token + 1 WHERE lane = 0");
        _thread = new Thread(Run) { Name = "store-writer", IsBackground = true };
    }

    public string? Fault => Volatile.Read(ref _fault);

    /// <summary>The number of committed spool rows. It is counted at startup and adjusted by each commit.</summary>
    public long Spooled => Volatile.Read(ref _spooled);

    /// <summary>The number of commits known to be durable, including earlier runs. Thread-safe.</summary>
    public long Position => Volatile.Read(ref _position);

    public void Start() => _thread.Start();

    /// <summary>
    /// Waits until complete write batches are committed and the rest have failed. Close the queue first.
    /// </summary>
    public void Join() => _thread.Join();

    /// <summary>
    /// Asks the writer to finish a checkpoint between two batches. The log can restart only when it is fully copied,
    /// and under continuous writes no other thread can catch up with it.
    /// </summary>
    public void CopyRest()
    {
        Volatile.Write(ref _copyRest, true);
        _context.Lane.Wake();
    }

    /// <summary>Truncates the log between two batches. Returns false if a reader still needs it.</summary>
    public Task<bool> TryEmptyLogAsync()
    {
        var request = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        request = Interlocked.CompareExchange(ref _emptied, request, null) ?? request;
        CopyRest();
        return request.Task;
    }

    private void Run()
    {
        while (_context.Lane.Take(_waiting, IdleTimeout()))
        {
            var wasFailing = _fault is not null;
            while (CommitHead())
            {
                CopyRestIfAsked();
            }

            CopyRestIfAsked();
            if (wasFailing && _fault is not null)
            {
                Probe();
            }

            if (IsClosing())
            {
                break;
            }

            // A monitor cannot wait for less than a millisecond.
            var pause = _pace.Delay(_context.Lane.Entries, _context.Lane.Octets);
            if (pause.TotalMilliseconds >= 1)
            {
                _context.Lane.Gather(pause);
            }
        }

        FailWhatIsLeft();
    }

    private TimeSpan IdleTimeout() => _fault is null ? Timeout.InfiniteTimeSpan : ProbeInterval;

    // True if the queue is closed and its first write batch waits for contributors that will never finish.
    private bool IsClosing() => _context.Lane.IsClosed && _waiting.Count > 0 && !HeadIsReady();

    private bool HeadIsReady()
    {
        if (!_waiting.TryPeek(out var head))
        {
            return false;
        }

        // An entry without a write batch is other work, which is always ready.
        return head.Unit is null || head.Unit.IsComplete;
    }

    /// <summary>Commits the entries at the head of the queue. Returns false if none is ready.</summary>
    private bool CommitHead()
    {
        if (!HeadIsReady())
        {
            return false;
        }

        if (_waiting.Peek().Work is { } work)
        {
            var entry = _waiting.Dequeue();
            RunWork(work);
            _context.Lane.Release(entry.Weight, 1);
            return true;
        }

        var (queuedOctets, entries) = FillBatch();
        if (_batch.Count > 0)
        {
            _pace.Begin();
            CommitBatch();
            _pace.End(_context.Lane.Entries);
            _batch.Clear();
        }

        _context.Lane.Release(queuedOctets, entries);
        return true;
    }

    /// <summary>
    /// Moves complete write batches from the head of the queue into the transaction, up to its limits. Returns the room
    /// that they took in the queue. A write batch may have grown since it was queued.
    /// </summary>
    private (long QueuedOctets, int Entries) FillBatch()
    {
        var queuedOctets = 0L;
        var octets = 0L;
        var entries = 0;
        while (octets < _context.Options.BatchOctetsMax && entries < _context.Options.BatchUnitsMax)
        {
            if (!HeadIsReady() || _waiting.Peek().Unit is not { } unit)
            {
                break;
            }

            queuedOctets += _waiting.Dequeue().Weight;
            entries++;
            if (unit.IsRefused)
            {
                End(unit, CommitOutcome.Refused);
                continue;
            }

            octets += unit.Weight;
            _batch.Add(unit);
        }

        return (queuedOctets, entries);
    }

    private void CommitBatch()
    {
        var started = _context.Time.GetTimestamp();
        try
        {
            // Invalid write batches are rare, so a savepoint per batch is used only after one has failed.
            if (!TryWriteAll())
            {
                WriteEach();
            }
        }
        catch (SqliteFault fault)
        {
            Undo();
            RecordFailure(fault);
            _refused.Clear();
            _context.Metrics.UnitsFailed.Add(_batch.Count);
            var outcome = fault.IsOutOfSpace ? CommitOutcome.OutOfSpace : CommitOutcome.StoreFailed;
            foreach (var unit in _batch)
            {
                End(unit, outcome);
            }

            return;
        }

        _context.Wal.Written(_database.TakePagesWritten());
        Volatile.Write(ref _spooled, _spooled + _units.SpoolChange);
        _counters.Publish(_context.Usage);
        RecordCommit();
        _context.Metrics.Commits.Add(1);
        _context.Metrics.CommitUnits.Record(_batch.Count);
        _context.Metrics.CommitSeconds.Record(_context.Time.GetElapsedTime(started).TotalSeconds);
        EndBatch();
    }

    /// <summary>
    /// Reports the outcomes of a committed transaction, some of whose write batches may have been refused.
    /// </summary>
    private void EndBatch()
    {
        foreach (var (unit, reason) in _refused)
        {
            // A user who reaches the sending limit is not an error worth logging.
            if (reason != OutboundSql.OverLimit)
            {
                StorageLog.UnitRefused(_context.Log, reason);
                _context.Metrics.UnitsRefused.Add(1);
            }

            _batch.Remove(unit);
        }

        // Update the caches first: a refused caller reads again and must see what the other batches wrote.
        foreach (var unit in _batch)
        {
            _context.Removals.Committed(unit);
            _context.Folders.Committed(unit);
            _context.Bodies.Committed(unit);
        }

        foreach (var (unit, _) in _refused)
        {
            End(unit, CommitOutcome.Refused);
        }

        _refused.Clear();
        foreach (var unit in _batch)
        {
            End(unit, CommitOutcome.Committed);
        }
    }

    /// <summary>Commits all write batches, or rolls back and returns false if one of them is refused.</summary>
    private bool TryWriteAll()
    {
        _begin.Run();
        _counters.Begin();
        _units.SpoolChange = 0;
        foreach (var unit in _batch)
        {
            if (WriteOne(unit, flush: false) is not null)
            {
                Undo();
                return false;
            }
        }

        Commit();
        return true;
    }

    /// <summary>Commits the write batches that are valid, and lists the others as refused.</summary>
    private void WriteEach()
    {
        _begin.Run();
        _counters.Begin();
        _units.SpoolChange = 0;
        foreach (var unit in _batch)
        {
            var spoolChange = _units.SpoolChange;
            _database.Execute("SAVEPOINT unit");
            if (WriteOne(unit, flush: true) is { } refusal)
            {
                _database.Execute("ROLLBACK TO unit");
                _units.SpoolChange = spoolChange;
                _counters.Forget();
                _refused.Add((unit, refusal));
            }

            _database.Execute("RELEASE unit");
        }

        Commit();
    }

    /// <summary>Returns null, or why the write batch is refused. Database failures are thrown to the caller.</summary>
    private string? WriteOne(CommitUnit unit, bool flush)
    {
        try
        {
            var refusal = _units.Write(unit);
            if (flush && refusal is null)
            {
                _counters.Flush();
            }

            return refusal;
        }
        catch (Exception thrown) when (thrown is not SqliteFault { IsOfWriter: false })
        {
            // Anything but a failure of the database itself is blamed on the write batch. It is refused, so that it
            // does not stop all other mail.
            return thrown.Message;
        }
    }

    private void Commit()
    {
        _counters.Flush();
        _token.Run();
        _commit.Run();
    }

    private void RunWork(WriterWork work)
    {
        try
        {
            _begin.Run();
            work.Run(_database);
            _token.Run();
            _commit.Run();
            _context.Removals.CommittedDirectory();
        }
        catch (Exception thrown)
        {
            Undo();
            if (thrown is SqliteFault { IsOfWriter: false } fault)
            {
                RecordFailure(fault);
            }

            work.Failed(thrown);
            return;
        }

        if (work.TouchesMailboxes)
        {
            _counters.Forget();
            _context.Usage.Clear();
            _context.Folders.Forget();
        }

        _context.Wal.Written(_database.TakePagesWritten());
        RecordCommit();
        work.Committed();
    }

    private void Undo()
    {
        _counters.Forget();
        try
        {
            _database.Rollback();
        }
        catch (SqliteFault fault)
        {
            RecordFailure(fault);
        }
    }

    private void CopyRestIfAsked()
    {
        // If checkpoints fall behind, the writer blocks here, and the commit queue rejects the excess.
        var late = _context.Wal.UncopiedOctets > _context.Options.WalOctetsMax * 3 / 4;
        if (!late && !Volatile.Read(ref _copyRest))
        {
            return;
        }

        if (late)
        {
            _context.Wal.Copying.Enter();
        }
        else if (!_context.Wal.Copying.TryEnter())
        {
            // A background checkpoint is running. The writer tries again after the next batch.
            return;
        }

        Volatile.Write(ref _copyRest, false);
        var emptied = Interlocked.Exchange(ref _emptied, null);
        try
        {
            var (log, copied) = _database.CopyLog();
            _context.Wal.Copied(log, copied);
            if (log == copied && (emptied is not null || IsLogTooLarge()))
            {
                _database.CutLog();
            }
        }
        catch (SqliteFault fault)
        {
            StorageLog.CheckpointFailed(_context.Log, fault.Message);
        }
        finally
        {
            _context.Wal.Copying.Exit();
            emptied?.SetResult(_context.Wal.FileOctets == 0);
        }
    }

    // The file grows because of a long-running reader or a late checkpoint.
    private bool IsLogTooLarge() => _context.Wal.FileOctets > _context.Options.WalOctetsMax;

    // Tries an empty commit. While writes fail, there may be no mail to show that they work again.
    private void Probe()
    {
        try
        {
            _begin.Run();
            _token.Run();
            _commit.Run();
            RecordCommit();
        }
        catch (SqliteFault fault)
        {
            Undo();
            RecordFailure(fault);
        }
    }

    private void RecordFailure(SqliteFault fault)
    {
        _context.Folders.Forget();

        // On a nearly full disk, small messages succeed and large ones fail. The log is rate-limited for that case.
        var mayLog = _faultLogged == 0 || _context.Time.GetElapsedTime(_faultLogged) > FaultLogInterval;
        if (_fault is null && mayLog)
        {
            _faultLogged = _context.Time.GetTimestamp();
            _recoveryIsDue = true;
            StorageLog.WritesFail(_context.Log, fault.Message);
        }

        var text = fault.IsOutOfSpace ? "The disk of the data directory is full." : fault.Message;
        Volatile.Write(ref _fault, text);
    }

    /// <summary>Records a successful commit and clears any failure.</summary>
    private void RecordCommit()
    {
        Volatile.Write(ref _position, _position + 1);
        if (_fault is not null)
        {
            Volatile.Write(ref _fault, null);
            if (_recoveryIsDue)
            {
                _recoveryIsDue = false;
                StorageLog.WritesWork(_context.Log);
            }
        }
    }

    private void End(CommitUnit unit, CommitOutcome outcome)
    {
        try
        {
            unit.End(outcome);
        }
        catch (Exception thrown)
        {
            // A bug in one commit callback must not stop all other mail.
            StorageLog.ParticipantThrew(_context.Log, thrown);
        }
    }

    private void FailWhatIsLeft()
    {
        while (_waiting.TryDequeue(out var entry))
        {
            if (entry.Unit is { } unit)
            {
                End(unit, CommitOutcome.StoreFailed);
            }

            entry.Work?.Failed(new StoreUnavailableException("The store is closed."));
        }
    }
}
