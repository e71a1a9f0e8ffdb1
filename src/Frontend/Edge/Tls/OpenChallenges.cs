using System.Collections.Immutable;
using MailCluster.Storage.Stores.Domains.Certificates;

namespace MailCluster.Frontend.Edge.Tls;

/// <summary>
/// Looks up the challenges that any node has saved. Anyone can request a challenge, so requests share their reads:
/// however many arrive, the store is read at most ten times a second.
/// </summary>
internal sealed class OpenChallenges(ServedCertificateStore store, TimeProvider time)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);

    private readonly Lock _gate = new();
    private Task _rest = Task.CompletedTask;
    private Task<ImmutableArray<OpenChallenge>>? _next;

    /// <summary>Returns the result of a read that starts after this call.</summary>
    /// <exception cref="MailCluster.Actors.Storage.StoreUnavailableException">The store cannot be read.</exception>
    public Task<ImmutableArray<OpenChallenge>> ListAsync()
    {
        lock (_gate)
        {
            if (_next is null)
            {
                var earlier = _rest;
                _next = Task.Run(() => ReadAsync(earlier));
                _rest = RestAsync(_next);
            }

            return _next;
        }
    }

    private async Task<ImmutableArray<OpenChallenge>> ReadAsync(Task earlier)
    {
        await earlier;
        lock (_gate)
        {
            _next = null;
        }

        return await store.ListChallengesAsync(time.GetUtcNow(), CancellationToken.None);
    }

    private async Task RestAsync(Task read)
    {
        await read.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.Delay(Interval, time);
    }
}
