using MailCluster.Actors.Runtime;

namespace MailCluster.Remote.Signing;

/// <summary>
/// Caches the result of an asynchronous computation for a fixed time from its start. Concurrent callers with the same
/// key share one computation.
/// </summary>
internal sealed class BriefCache<TKey, TValue>(int entriesMax, TimeSpan lifetime, TimeProvider time)
    where TKey : notnull
{
    private readonly Lock _gate = new();
    private readonly BoundedCache<TKey, Lazy<Task<TValue>>> _made = new(entriesMax, lifetime, time);

    /// <param name="make">
    /// Computes the value. It runs to completion even if callers cancel. After a failure, the next caller runs it
    /// again.
    /// </param>
    public async ValueTask<TValue> GetAsync(
        TKey key, Func<TKey, Task<TValue>> make, CancellationToken cancellationToken) =>
        await FindOrAdd(key, make).Value.WaitAsync(cancellationToken).ConfigureAwait(false);

    private Lazy<Task<TValue>> FindOrAdd(TKey key, Func<TKey, Task<TValue>> make)
    {
        lock (_gate)
        {
            if (!_made.TryGet(key, out var made) || HasFailed(made))
            {
                // Lazy keeps the computation from running under the lock.
                made = new Lazy<Task<TValue>>(() => make(key));
                _made.Set(key, made);
            }

            return made;
        }
    }

    private static bool HasFailed(Lazy<Task<TValue>> computation) =>
        computation.IsValueCreated && computation.Value is { IsFaulted: true } or { IsCanceled: true };
}
