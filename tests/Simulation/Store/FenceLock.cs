namespace MailCluster.Simulation.Store;

/// <summary>
/// A node's advisory lock. The node's commits share it, and a node that claims its shards takes it exclusively.
/// Requests are granted in order, so a waiting claim blocks later commits.
/// </summary>
internal sealed class FenceLock
{
    private readonly List<Holder> _queue = [];

    /// <summary>Returns true once the lock is held, or false if the session ended first.</summary>
    public Task<bool> AcquireAsync(object session, bool isExclusive)
    {
        var holder = new Holder(session, isExclusive);
        _queue.Add(holder);
        Grant();
        return holder.Granted.Task;
    }

    /// <summary>Releases the lock or stops waiting for it. Does nothing if the session is doing neither.</summary>
    public void Release(object session)
    {
        var gone = _queue.FindAll(holder => ReferenceEquals(holder.Session, session));
        _ = _queue.RemoveAll(gone.Contains);
        foreach (var holder in gone)
        {
            holder.Granted.TrySetResult(false);
        }

        Grant();
    }

    /// <summary>
    /// Grants the lock. A waiter resumes inline and may release it, so the waiters are copied from the queue first.
    /// </summary>
    private void Grant()
    {
        var first = _queue.FindIndex(static holder => holder.IsExclusive);
        var granted = first == 0 ? _queue.GetRange(0, 1) : first < 0 ? [.. _queue] : _queue.GetRange(0, first);
        foreach (var holder in granted)
        {
            holder.Granted.TrySetResult(true);
        }
    }

    private sealed class Holder(object session, bool isExclusive)
    {
        public object Session => session;

        public bool IsExclusive => isExclusive;

        public TaskCompletionSource<bool> Granted { get; } = new();
    }
}
