using MailCluster.Actors.Storage;

namespace MailCluster.Storage.ObjectStorage;

/// <summary>A request for a range holds a buffer while it waits, so only a limited number run at once (I8).</summary>
internal static class RangeRequests
{
    private static readonly SemaphoreSlim s_running = new(64);

    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(10);

    /// <summary>Waits until a request may start. The caller must call <see cref="End"/> after the request.</summary>
    /// <exception cref="ObjectStoreException">The wait took too long.</exception>
    public static async Task BeginAsync(CancellationToken cancellationToken)
    {
        if (!await s_running.WaitAsync(WaitMax, cancellationToken).ConfigureAwait(false))
        {
            throw new ObjectStoreException(ObjectFault.Unavailable, "Too many reads are waiting for the object store.");
        }
    }

    public static void End() => s_running.Release();
}
