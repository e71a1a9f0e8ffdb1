using MailCluster.Shared;

namespace MailCluster.Actors.Accounts;

/// <summary>
/// A small thread pool with a bounded queue, for jobs that block or need milliseconds of CPU time. A burst of logins
/// therefore delays only logins, not the sessions on the shared thread pool. The threads start with the first job.
/// Each tenant has its own queue, and the tenants with work share the threads equally.
/// </summary>
public sealed class WorkLane : IDisposable
{
    private readonly Lock _gate = new();
    private readonly Dictionary<TenantId, Share> _shares = [];
    private readonly SemaphoreSlim _count = new(0);
    private readonly string _name;
    private readonly int _threads;
    private readonly int _queueMax;
    private int _waiting;
    private long _turns;
    private bool _started;
    private bool _disposed;

    /// <param name="name">Name of the threads.</param>
    /// <param name="threads">How many jobs run at once; at least 1.</param>
    /// <param name="queueMax">The maximum number of waiting jobs of one tenant; at least 1.</param>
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
    public Task<T>? TryRun<T>(Func<T> run) => TryRun(default, run);

    /// <summary>
    /// All queues together have twice the room of one. A tenant may use only as much as it leaves free, so a few
    /// tenants cannot fill it.
    /// </summary>
    internal Task<T>? TryRun<T>(TenantId tenant, Func<T> run)
    {
        var work = new Work<T>(run);
        lock (_gate)
        {
            var share = _shares.GetValueOrDefault(tenant) ?? new(tenant) { Turn = _turns };
            if (_disposed || share.Waiting.Count >= (2L * _queueMax) - _waiting)
            {
                return null;
            }

            if (!_started)
            {
                _started = true;
                Start();
            }

            share.Waiting.Enqueue(work);
            _shares[tenant] = share;
            _waiting++;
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
            left = [.. _shares.Values.SelectMany(static share => share.Waiting)];
            _shares.Clear();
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
            Share share;
            IWork work;
            lock (_gate)
            {
                if (_disposed)
                {
                    return;
                }

                share = _shares.Values.Where(static each => each.Waiting.Count > 0)
                    .MinBy(static each => (each.Running, each.Turn))!;
                work = share.Waiting.Dequeue();
                (share.Running, share.Turn) = (share.Running + 1, ++_turns);
                _waiting--;
            }

            work.Run();
            lock (_gate)
            {
                if (--share.Running + share.Waiting.Count == 0)
                {
                    _ = _shares.Remove(share.Tenant);
                }
            }
        }
    }

    private sealed class Share(TenantId tenant)
    {
        public TenantId Tenant => tenant;

        public Queue<IWork> Waiting { get; } = new();

        public int Running { get; set; }

        /// <summary>Orders the tenants by when they arrived or last got a thread.</summary>
        public long Turn { get; set; }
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
