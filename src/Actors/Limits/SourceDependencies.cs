using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Limits;

/// <summary>The dependencies that all SourcesActor instances of a node share.</summary>
/// <param name="Remembered">Counts the keys that all of them track.</param>
/// <param name="Held">Permits held by connections of this node.</param>
/// <param name="Known">Connection permits held at other nodes; null on a single node.</param>
/// <param name="Freed">Called with a key whenever one of its connection permits is released.</param>
internal sealed record SourceDependencies(
    SourceLimitOptions Options,
    HomeKey.Comparer Comparer,
    OwnerCache Remembered,
    HeldPermits Held,
    KnownPermits? Known,
    TarpitDelays Debts,
    LogonFailures Failures,
    Action<HomeKey> Freed,
    TimeProvider Time,
    ILogger Log);

/// <summary>Counts the keys that have connection permits or a rate window, across all shards of a node.</summary>
internal sealed class OwnerCache(int most)
{
    private int _count;

    public int Count => Volatile.Read(ref _count);

    /// <summary>Counts one more; false when the limit is reached.</summary>
    public bool TryAdd()
    {
        if (Interlocked.Increment(ref _count) <= most)
        {
            return true;
        }

        Remove(1);
        return false;
    }

    public void Remove(int homes) => Interlocked.Add(ref _count, -homes);
}
