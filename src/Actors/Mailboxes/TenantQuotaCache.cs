using System.Collections.Concurrent;
using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Actors.Mailboxes;

/// <summary>
/// Checks a tenant's total quota. The usage is cached for as long as the remaining space cannot have filled up. A
/// result of "full" is cached for one second.
/// </summary>
internal sealed class TenantQuotaCache(IQuotaStore store, TimeProvider time)
{
    private const int TenantsMax = 10_000;

    /// <summary>An upper bound on the rate at which one tenant receives mail across all nodes.</summary>
    private const long OctetsPerSecond = 100_000_000;

    private static readonly TimeSpan Longest = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Full = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<TenantId, (long Octets, long At)> _used = [];

    public long Now => time.GetTimestamp();

    /// <param name="octets">
    /// The declared size, or 0 if none was declared. It counts as at least 1, because no message is empty.
    /// </param>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<bool> HasAsync(TenantTotal total, long octets, CancellationToken cancellationToken)
    {
        octets = Math.Max(octets, 1);
        if (_used.TryGetValue(total.Tenant, out var last))
        {
            var age = time.GetElapsedTime(last.At);
            var room = total.Octets - last.Octets - octets;
            if (room < 0 ? age < Full && last.Octets >= total.Octets
                : age < Longest && room >= age.TotalSeconds * OctetsPerSecond && room >= OctetsPerSecond)
            {
                return room >= 0;
            }
        }

        var at = Now;
        var used = await store.UsedByTenantAsync(total.Tenant, cancellationToken);
        Fill(total.Tenant, used, at);
        return used + octets <= total.Octets;
    }

    /// <param name="at">The value of <see cref="Now"/> before the usage was read.</param>
    public void Fill(TenantId tenant, long used, long at)
    {
        if (_used.Count >= TenantsMax)
        {
            _used.Clear();
        }

        _used[tenant] = (used, at);
    }
}
