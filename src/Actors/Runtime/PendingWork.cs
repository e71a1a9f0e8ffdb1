namespace MailCluster.Actors.Runtime;

/// <summary>Counts the tasks that a service has started and that no caller awaits, such as prefetches.</summary>
internal sealed class PendingWork
{
    private int _running;

    public bool IsIdle => Volatile.Read(ref _running) == 0;

    /// <summary>Counts the task until it ends. The task must handle its own failures.</summary>
    public void Add(Task task) => _ = CountAsync(task);

    private async Task CountAsync(Task task)
    {
        _ = Interlocked.Increment(ref _running);
        try
        {
            await task;
        }
        finally
        {
            _ = Interlocked.Decrement(ref _running);
        }
    }
}
