namespace MailCluster.Frontend.Edge.Accept;

/// <summary>Limits the concurrent connections on this node, for one listener or for a group of listeners.</summary>
/// <param name="max">The limit; null means no limit.</param>
internal sealed class ConnectionSlots(int? max)
{
    private int _open;

    public int? Max => max;

    /// <summary>Takes a connection slot. Returns false if none is free.</summary>
    /// <param name="before">The number of slots that were in use before this call.</param>
    public bool TryEnter(out int before)
    {
        before = Interlocked.Increment(ref _open) - 1;
        if (before < (max ?? int.MaxValue))
        {
            return true;
        }

        Interlocked.Decrement(ref _open);
        return false;
    }

    public void Leave() => Interlocked.Decrement(ref _open);
}
