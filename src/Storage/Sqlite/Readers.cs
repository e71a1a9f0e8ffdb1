using MailCluster.Actors.Diagnosis.Timing;
using MailCluster.Actors.Storage;
using Microsoft.Extensions.Logging;

namespace MailCluster.Storage.Sqlite;

/// <summary>
/// Runs reads on a few dedicated threads with one connection each. A read can block on the disk, which a thread pool
/// thread must not do.
/// </summary>
internal sealed class Readers : IDisposable
{
    private const int QueuedPerWake = 3;

    private readonly object _gate = new();
    private readonly Queue<ReadWork> _queue = [];
    private readonly List<Thread> _threads = [];
    private readonly int _waitingMax;
    private readonly ILogger _log;
    private readonly StorageMetrics _metrics;
    private readonly Stack<AutoResetEvent> _idle = [];
    private bool _closed;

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
            while (_idle.TryPop(out var wake))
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

            // Waking a thread costs as much as a read, so a reader that is awake handles a few reads in a row. A longer
            // queue may mean that it is blocked on the disk. The most recent reader is woken first because its cache is
            // warmest. A lent reader counts as awake only for the caller that it is running.
            var away = _lent is null || _lent == Thread.CurrentThread ? 0 : 1;
            var isNoReaderAwake = _idle.Count + away == _threads.Count;
            if (isNoReaderAwake || _queue.Count > QueuedPerWake)
            {
                _ = _idle.TryPop(out wake);
            }

            return true;
        }
    }

    private void Run(Database database)
    {
        // Not disposed, because a thread that popped it from the idle stack may set it after this one has exited.
        var wake = new AutoResetEvent(false);
        using (database)
        {
            while (Next(wake) is { } work)
            {
                // A pooled read may have its next caller before Run returns.
                using var wait = work.Wait;
                work.Wait = default;
                _metrics.Reads.Add(1);
                try
                {
                    work.Run(database);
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

    private ReadWork? Next(AutoResetEvent wake)
    {
        while (true)
        {
            lock (_gate)
            {
                if (_queue.TryDequeue(out var work))
                {
                    return work;
                }

                if (_closed)
                {
                    return null;
                }

                // The thread that wakes this reader pops it from the stack.
                _idle.Push(wake);
            }

            _ = wake.WaitOne();
        }
    }
}
