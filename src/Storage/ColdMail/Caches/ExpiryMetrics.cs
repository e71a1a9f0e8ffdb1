using System.Diagnostics.Metrics;
using MailCluster.Actors.ColdMail;

namespace MailCluster.Storage.ColdMail.Caches;

internal sealed class ExpiryMetrics
{
    private readonly Counter<long> _expired;

    public ExpiryMetrics(IMeterFactory meters)
    {
        _expired = meters.Create("MailCluster").CreateCounter<long>(
            "mailcluster.store.cache.expired", "{body}",
            "Old messages whose parsed headers or full-text index entry expired, by cache.");
        CountExpired(CacheKind.Headers, 0);
        CountExpired(CacheKind.Text, 0);
    }

    public void CountExpired(CacheKind kind, int bodies) =>
        _expired.Add(bodies, new KeyValuePair<string, object?>("cache", kind == CacheKind.Text ? "text" : "headers"));
}
