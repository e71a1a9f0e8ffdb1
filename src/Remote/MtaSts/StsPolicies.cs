using System.Collections.Concurrent;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Storage;
using MailCluster.Remote.Dns;

namespace MailCluster.Remote.Policy;

/// <summary>
/// Finds and caches MTA-STS policies. A cached policy applies until it expires, even if DNS or the policy host stop
/// answering. Otherwise an attacker could disable it by blocking them (RFC 8461 §10.2).
/// </summary>
public sealed class StsPolicies(
    StsOptions options, IDnsLookup dns, IStsSource source, IStsPolicyStore store, DnsMetrics metrics,
    TimeProvider time)
{
    private readonly BoundedCache<string, Kept> _kept = new(options.PoliciesMax, options.LifetimeMax, time);

    /// <summary>The fetches in progress, at most one per domain. Concurrent route lookups bound their number.</summary>
    private readonly Dictionary<string, Task<StsPolicy?>> _fetches = [];
    private readonly ConcurrentDictionary<string, Task> _prefetches = [];

    /// <returns>Null if the domain has no policy.</returns>
    /// <exception cref="StoreUnavailableException">
    /// The store may hold a policy for the domain, so its mail must be deferred.
    /// </exception>
    public async ValueTask<StsPolicy?> FindAsync(string domain, CancellationToken cancellationToken)
    {
        var texts = await dns.TextsAsync("_mta-sts." + domain, cancellationToken);
        var id = StsPolicy.IdOf(texts.Records);
        if (_prefetches.TryGetValue(domain, out var prefetch))
        {
            // A transfer can overtake its prefetch, and would then read the store a second time.
            await prefetch.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        var known = _kept.TryGet(domain, out var cached) ? cached : await LoadAsync(domain, cancellationToken);
        Task<StsPolicy?>? fetch;
        lock (_fetches)
        {
            var kept = _kept.TryGet(domain, out var found) ? found : known;
            if (id is null || !IsDue(kept, id))
            {
                return kept.Policy;
            }

            if (!_fetches.TryGetValue(domain, out fetch))
            {
                // The fetch is not cancelled with the first caller, because others may be waiting for it.
                fetch = FetchAsync(domain, id, kept);
                _fetches.Add(domain, fetch);
            }
        }

        return await fetch.WaitAsync(cancellationToken);
    }

    internal async Task PrefetchAsync(string domain)
    {
        if (_kept.TryGet(domain, out _))
        {
            return;
        }

        Task loading = LoadAsync(domain, CancellationToken.None).AsTask();
        _prefetches[domain] = loading;
        await loading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _ = _prefetches.TryRemove(domain, out _);
    }

    /// <summary>
    /// Loads a policy from the store. A miss is cached too, so that not every message queries the store.
    /// </summary>
    private async ValueTask<Kept> LoadAsync(string domain, CancellationToken cancellationToken)
    {
        var stored = await store.FindAsync(domain, cancellationToken);
        var now = time.GetTimestamp();
        var kept = new Kept(null, "", now, now, options.RetryAfter);
        if (stored is not null && StsPolicy.TryParse(stored.Text, out var policy)
            && time.GetUtcNow() - stored.Fetched is var age && age < LifetimeOf(policy!))
        {
            var fetchedAt = now - (long)(age.TotalSeconds * time.TimestampFrequency);
            kept = new Kept(policy, stored.Id, fetchedAt, fetchedAt, LifetimeOf(policy!));
        }

        lock (_fetches)
        {
            // Do not overwrite the result of a concurrent fetch, which is newer.
            if (!_fetches.ContainsKey(domain) && !_kept.TryGet(domain, out _))
            {
                _kept.Set(domain, kept, kept.Lifetime - time.GetElapsedTime(kept.FetchedAt, now));
            }
        }

        return kept;
    }

    private async Task SaveAsync(StoredStsPolicy policy)
    {
        try
        {
            await store.SaveAsync(policy, options.PoliciesMax, CancellationToken.None);
        }
        catch (StoreUnavailableException)
        {
            // The policy still applies from memory, and its next renewal saves it.
        }
    }

    private TimeSpan LifetimeOf(StsPolicy policy) =>
        policy.MaxAge < options.LifetimeMax ? policy.MaxAge : options.LifetimeMax;

    private bool IsDue(Kept kept, string id)
    {
        var age = time.GetElapsedTime(kept.TriedAt);
        return kept.HasFailed ? age >= options.RetryAfter : kept.Id != id || age >= options.RenewAfter;
    }

    private async Task<StsPolicy?> FetchAsync(string domain, string id, Kept before)
    {
        // The caller holds the lock. Yield so that it can register this fetch before the fetch finishes.
        await Task.Yield();
        try
        {
            var text = await source.FetchAsync(domain);
            var now = time.GetTimestamp();
            StsPolicy? policy = null;
            var isValid = text is not null && StsPolicy.TryParse(text, out policy);
            metrics.Fetched(isValid ? StsFetch.Fetched : text is null ? StsFetch.Failed : StsFetch.Invalid);
            if (isValid)
            {
                var lifetime = LifetimeOf(policy!);
                _kept.Set(domain, new Kept(policy, id, now, now, lifetime), lifetime);
                await SaveAsync(new(domain, id, policy!.ToText(), time.GetUtcNow()));
                return policy;
            }

            if (before.Policy is null)
            {
                _kept.Set(domain, new Kept(null, id, now, now, options.RetryAfter, true), options.RetryAfter);
                return null;
            }

            _kept.Set(domain, before with { TriedAt = now, HasFailed = true },
                before.Lifetime - time.GetElapsedTime(before.FetchedAt, now));
            return before.Policy;
        }
        finally
        {
            lock (_fetches)
            {
                _fetches.Remove(domain);
            }
        }
    }

    /// <param name="Policy">Null if no policy has been fetched yet.</param>
    /// <param name="Id">The id in the TXT record at the time of the fetch.</param>
    /// <param name="TriedAt">Timestamp of the last fetch, whether it failed or not.</param>
    private sealed record Kept(
        StsPolicy? Policy, string Id, long FetchedAt, long TriedAt, TimeSpan Lifetime, bool HasFailed = false);
}
