namespace MailCluster.Actors.Runtime;

/// <summary>Counts the tasks that a service has started and that no caller awaits, such as prefetches.</summary>
internal sealed class PendingWork
{
    private int _running;

    public bool IsIdle => Volatile.Read(ref _running) == 0;

    /// <summary>Counts the task until it ends. The task must handle its own failures.</summary>
    public void Add(Task task)
    {
        if (!task.IsCompleted)
        {
            _ = Interlocked.Increment(ref _running);
            task.ConfigureAwait(false).GetAwaiter().UnsafeOnCompleted(() => Interlocked.Decrement(ref _running));
        }
    }
}
