using MailCluster.Actors.Accounts;
using MailCluster.Actors.Storage;
using MailCluster.Remote.Dns;

namespace MailCluster.Remote.Policy;

/// <summary>
/// Finds and keeps the policies of domains. What was once fetched stays in force for its time, whatever DNS and the
/// policy's host say later: whoever could silence them would have switched it off (RFC 8461 §10.2).
/// </summary>
public sealed class StsPolicies(
    StsOptions options, IDnsLookup dns, IStsSource source, IStsPolicyStore store, DnsMetrics metrics,
    TimeProvider time)
{
    private readonly BoundedCache<string, Kept> _kept = new(options.PoliciesMax, options.LifetimeMax, time);

    /// <summary>Fetches under way, at most one per domain; as many as there are domains being looked for.</summary>
    private readonly Dictionary<string, Task<StsPolicy?>> _fetches = [];

    /// <returns>Null: the domain has none.</returns>
    /// <exception cref="StoreUnavailableException">It may have one in the store, so its mail must wait.</exception>
    public async ValueTask<StsPolicy?> FindAsync(string domain, CancellationToken cancellationToken)
    {
        var texts = await dns.TextsAsync("_mta-sts." + domain, cancellationToken);
        var id = StsPolicy.IdOf(texts.Records);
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
                // Not given up with the one that asked first: others may wait for it.
                fetch = FetchAsync(domain, id, kept);
                _fetches.Add(domain, fetch);
            }
        }

        return await fetch.WaitAsync(cancellationToken);
    }

    /// <summary>That the store has none is cached too, so that it is not asked with every message.</summary>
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
            // What a fetch has brought meanwhile, or is about to bring, is newer.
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
            // The policy is in force from memory, and its next renewal saves it.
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
        // Who asks holds the lock, and the fetch must be in the list before it can end.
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

    /// <param name="Policy">Null: none could be fetched yet.</param>
    /// <param name="Id">From the TXT record when it was fetched.</param>
    /// <param name="TriedAt">Timestamp of the last fetch, whether it failed or not.</param>
    private sealed record Kept(
        StsPolicy? Policy, string Id, long FetchedAt, long TriedAt, TimeSpan Lifetime, bool HasFailed = false);
}
