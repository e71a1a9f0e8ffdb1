namespace MailCluster.Actors.Accounts;

/// <summary>
/// A small thread pool with a bounded queue, for jobs that block or need milliseconds of CPU time. A burst of logins
/// therefore delays only logins, not the sessions on the shared thread pool. The threads start with the first job.
/// </summary>
public sealed class WorkLane : IDisposable
{
    private readonly Lock _gate = new();
    private readonly Queue<IWork> _waiting = new();
    private readonly SemaphoreSlim _count = new(0);
    private readonly string _name;
    private readonly int _threads;
    private readonly int _queueMax;
    private bool _started;
    private bool _disposed;

    /// <param name="name">Name of the threads.</param>
    /// <param name="threads">How many jobs run at once; at least 1.</param>
    /// <param name="queueMax">The maximum number of waiting jobs; at least 1.</param>
    public WorkLane(string name, int threads, int queueMax)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(threads, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(queueMax, 1);
        _name = name;
        _threads = threads;
        _queueMax = queueMax;
    }

    private interface IWork
    {
        void Run();

        void Cancel();
    }

    /// <summary>Queues a job. Returns null if the queue is full or the pool is disposed.</summary>
    public Task<T>? TryRun<T>(Func<T> run)
    {
        var work = new Work<T>(run);
        lock (_gate)
        {
            if (_disposed || _waiting.Count >= _queueMax)
            {
                return null;
            }

            if (!_started)
            {
                _started = true;
                Start();
            }

            _waiting.Enqueue(work);
        }

        _count.Release();
        return work.Outcome;
    }

    /// <summary>Cancels the waiting jobs. The threads exit on their own.</summary>
    public void Dispose()
    {
        IWork[] left;
        lock (_gate)
        {
            if (_disposed)
            {
                return;
            }

            _disposed = true;
            left = [.. _waiting];
            _waiting.Clear();
        }

        foreach (var work in left)
        {
            work.Cancel();
        }

        _count.Release(_threads);
    }

    private void Start()
    {
        for (var i = 0; i < _threads; i++)
        {
            new Thread(Serve) { IsBackground = true, Name = $"{_name} {i}" }.Start();
        }
    }

    private void Serve()
    {
        while (true)
        {
            _count.Wait();
            IWork? work;
            lock (_gate)
            {
                if (_disposed)
                {
                    return;
                }

                _waiting.TryDequeue(out work);
            }

            work?.Run();
        }
    }

    private sealed class Work<T>(Func<T> run) : IWork
    {
        private readonly TaskCompletionSource<T> _outcome = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task<T> Outcome => _outcome.Task;

        public void Run()
        {
            try
            {
                _outcome.TrySetResult(run());
            }
            catch (Exception failure)
            {
                // The cause is a bug or a corrupt row. The caller reports it, and the thread keeps running.
                _outcome.TrySetException(failure);
            }
        }

        public void Cancel() => _outcome.TrySetCanceled();
    }
}
