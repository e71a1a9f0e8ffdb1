using MailCluster.Actors.Diagnosis.Timing;
using MailCluster.Actors.Storage;
using Microsoft.Extensions.Logging;

namespace MailCluster.Storage.Sqlite;

/// <summary>
/// Runs reads on a few dedicated threads with one connection each. A read can block on the disk, which a thread pool
/// thread must not do.
/// </summary>
/// <remarks>
/// Waking a thread costs as much as a short read, so a reader that is awake handles a few reads in a row. Its current
/// read may be long, though. While reads are left to a busy reader, an idle one is therefore on standby: it sleeps with
/// a timeout, and then takes what is still queued.
/// </remarks>
internal sealed class Readers : IDisposable
{
    private const int QueuedPerWake = 3;

    /// <summary>The longest time that a read waits behind another while a reader is idle.</summary>
    private const int StandbyMilliseconds = 2;

    private readonly object _gate = new();
    private readonly Queue<ReadWork> _queue = [];
    private readonly List<Thread> _threads = [];
    private readonly int _waitingMax;
    private readonly ILogger _log;
    private readonly StorageMetrics _metrics;

    /// <summary>The sleeping readers. The last is woken first, because its cache is warmest.</summary>
    private readonly List<AutoResetEvent> _idle = [];
    private bool _closed;

    /// <summary>The idle reader that sleeps with a timeout, if any.</summary>
    private AutoResetEvent? _standby;

    /// <summary>A read has been left to a busy reader since the last standby began.</summary>
    private bool _needsStandby;

    /// <summary>The number of readers that are in the middle of a read. It is lowered without the lock.</summary>
    private int _busy;

    /// <summary>The reader thread that is running a caller's code for <see cref="AskAndContinue"/>, if any.</summary>
    private Thread? _lent;

    public Readers(Func<Database> open, SqliteStoreOptions options, ILogger log, StorageMetrics metrics)
    {
        _waitingMax = options.ReadsWaitingMax;
        _log = log;
        _metrics = metrics;
        for (var index = 0; index < options.ReaderThreads; index++)
        {
            var database = open();
            database.Execute("PRAGMA query_only=ON");
            var thread = new Thread(() => Run(database)) { Name = $"store-reader-{index}", IsBackground = true };
            _threads.Add(thread);
            thread.Start();
        }
    }

    /// <summary>Queues a read without blocking. If the queue is full, the read fails at once.</summary>
    public void Post(ReadWork work)
    {
        work.Wait = CommandWaits.Begin(WaitKind.Database);
        if (!TryQueue(work, out var wake))
        {
            work.Wait.Dispose();
            work.Fail(new StoreUnavailableException(_closed ? "The store is closed." : "Too many reads are waiting."));
        }

        // The reader is woken outside the lock, because it needs the lock immediately.
        _ = wake?.Set();
    }

    public Task<TResult> Ask<TResult>(Func<Database, TResult> read, CancellationToken cancellationToken)
    {
        var work = new ReadWork<TResult>(read, cancellationToken);
        Post(work);
        return work.Completion;
    }

    /// <summary>
    /// Runs a read and, if no other read is waiting, continues the caller on the reader's thread. A download can then
    /// alternate between reading and sending without waking another thread. The caller must not block.
    /// </summary>
    public Task<TResult> AskAndContinue<TResult>(Func<Database, TResult> read, CancellationToken cancellationToken)
    {
        var work = new ContinuedRead<TResult>(read, Continue, cancellationToken);
        Post(work);
        return work.Completion;
    }

    /// <summary>Finishes the queued reads, then stops the threads.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _closed = true;
            while (TakeIdle() is { } wake)
            {
                _ = wake.Set();
            }
        }

        foreach (var thread in _threads)
        {
            thread.Join();
        }
    }

    /// <summary>Runs or schedules the caller's continuation. Called on a reader thread after its read.</summary>
    private void Continue(Action continuation)
    {
        if (!TryLend())
        {
            ThreadPool.UnsafeQueueUserWorkItem(static run => run(), continuation, preferLocal: false);
            return;
        }

        try
        {
            continuation();
        }
        finally
        {
            lock (_gate)
            {
                _lent = null;
            }
        }
    }

    /// <summary>
    /// Lends this thread to a caller only if no read is queued and another reader is idle, so that no read waits for
    /// the caller's code.
    /// </summary>
    private bool TryLend()
    {
        lock (_gate)
        {
            if (_lent is not null || _queue.Count > 0 || _idle.Count == 0)
            {
                return false;
            }

            _lent = Thread.CurrentThread;
            return true;
        }
    }

    private bool TryQueue(ReadWork work, out AutoResetEvent? wake)
    {
        lock (_gate)
        {
            wake = null;
            if (_closed || _queue.Count >= _waitingMax)
            {
                return false;
            }

            _queue.Enqueue(work);
            wake = ChooseReaderToWake();
            return true;
        }
    }

    /// <summary>Returns the reader that must be woken for the queued reads, if any. The caller has the lock.</summary>
    private AutoResetEvent? ChooseReaderToWake()
    {
        // A lent reader counts as awake only for the caller that it is running.
        var away = _lent is null || _lent == Thread.CurrentThread ? 0 : 1;
        var awake = _threads.Count - _idle.Count - away;
        var waitsForBusyReader = _queue.Count > awake - Volatile.Read(ref _busy);
        if (!waitsForBusyReader)
        {
            return null;
        }

        if (awake == 0)
        {
            return TakeIdle();
        }

        _needsStandby = true;
        return _standby is null || _queue.Count > QueuedPerWake ? TakeIdle() : null;
    }

    private AutoResetEvent? TakeIdle()
    {
        if (_idle is not [.., var wake])
        {
            return null;
        }

        LeaveIdle(wake);
        return wake;
    }

    private void LeaveIdle(AutoResetEvent wake)
    {
        _ = _idle.Remove(wake);
        if (_standby == wake)
        {
            _standby = null;
        }
    }

    /// <summary>Lists a reader as idle, and returns how many milliseconds it may sleep.</summary>
    private int EnterIdle(AutoResetEvent wake)
    {
        if (!_needsStandby || _standby is not null)
        {
            _idle.Add(wake);
            return Timeout.Infinite;
        }

        _needsStandby = false;
        _standby = wake;
        _idle.Insert(0, wake);
        return StandbyMilliseconds;
    }

    private void Run(Database database)
    {
        // Not disposed, because a thread that took it from the idle list may set it after this one has exited.
        var wake = new AutoResetEvent(false);
        using (database)
        {
            while (Next(wake) is { } work)
            {
                // A pooled read may have its next caller before Complete returns.
                using var wait = work.Wait;
                work.Wait = default;
                _metrics.Reads.Add(1);
                try
                {
                    Read(work, database);
                    work.Complete();
                }
                catch (OperationCanceledException cancelled)
                {
                    work.Fail(cancelled);
                }
                catch (Exception thrown)
                {
                    StorageLog.ReadFailed(_log, thrown);
                    database.Rollback();
                    work.Fail(thrown);
                }
            }
        }
    }

    private void Read(ReadWork work, Database database)
    {
        try
        {
            work.Run(database);
        }
        finally
        {
            // The caller often queues its next read before this thread is back at the queue. That needs no standby.
            Interlocked.Decrement(ref _busy);
        }
    }

    private ReadWork? Next(AutoResetEvent wake)
    {
        while (true)
        {
            ReadWork? work;
            AutoResetEvent? helper = null;
            var timeout = 0;
            lock (_gate)
            {
                // After a timeout, this reader is still listed as idle.
                LeaveIdle(wake);
                if (_queue.TryDequeue(out work))
                {
                    Interlocked.Increment(ref _busy);
                    helper = ChooseReaderToWake();
                }
                else if (_closed)
                {
                    return null;
                }
                else
                {
                    timeout = EnterIdle(wake);
                }
            }

            if (work is not null)
            {
                _ = helper?.Set();
                return work;
            }

            _ = wake.WaitOne(timeout);
        }
    }
}
