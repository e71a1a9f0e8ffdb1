using MailCluster.Actors.Accounts;

namespace MailCluster.Remote.Signing;

/// <summary>
/// Keeps what was made for a key for a fixed time from its beginning, so that who asks meanwhile waits for it or has it
/// at once.
/// </summary>
internal sealed class BriefCache<TKey, TValue>(int entriesMax, TimeSpan lifetime, TimeProvider time)
    where TKey : notnull
{
    private readonly Lock _gate = new();
    private readonly BoundedCache<TKey, Lazy<Task<TValue>>> _made = new(entriesMax, lifetime, time);

    /// <param name="make">
    /// Runs to its end, whoever stops waiting; after a failure it runs again for who asks next.
    /// </param>
    public async ValueTask<TValue> GetAsync(
        TKey key, Func<TKey, Task<TValue>> make, CancellationToken cancellationToken) =>
        await FindOrAdd(key, make).Value.WaitAsync(cancellationToken).ConfigureAwait(false);

    private Lazy<Task<TValue>> FindOrAdd(TKey key, Func<TKey, Task<TValue>> make)
    {
        lock (_gate)
        {
            if (!_made.TryGet(key, out var made)
                || made is { IsValueCreated: true, Value: { IsFaulted: true } or { IsCanceled: true } })
            {
                // Lazy: nothing is made under the lock.
                made = new Lazy<Task<TValue>>(() => make(key));
                _made.Set(key, made);
            }

            return made;
        }
    }
}
