namespace MailCluster.Actors.Runtime;

/// <summary>A thread-safe counter with a limit.</summary>
internal sealed class BoundedCount(int max)
{
    private int _count;

    public int Count => Volatile.Read(ref _count);

    /// <summary>Counts one more. Returns false if the limit is reached.</summary>
    public bool TryAdd()
    {
        if (Interlocked.Increment(ref _count) <= max)
        {
            return true;
        }

        Add(-1);
        return false;
    }

    public void Add(int change) => Interlocked.Add(ref _count, change);
}
