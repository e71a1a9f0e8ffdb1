using System.Diagnostics.Metrics;

namespace MailCluster.Actors.Profiles;

internal static class ProfileMetrics
{
    public static void Observe(IMeterFactory meters, ProfileCache cache)
    {
        var meter = meters.Create("MailCluster");
        meter.CreateObservableGauge(
            "mailcluster.profiles.size", () => cache.Bytes, "By",
            "The estimated memory of cached accounts, settings and scripts. Accounts.CacheSize limits it.");
        meter.CreateObservableCounter(
            "mailcluster.profiles.reads", () => cache.Tables.Sum(static table => table.Reads), "{entry}",
            "Entries of the cache of settings that were read from the store.");
        meter.CreateObservableCounter(
            "mailcluster.profiles.evictions", () => cache.Evictions, "{entry}",
            "Valid entries that were dropped for lack of room. If it keeps rising, raise Accounts.CacheSize.");
    }
}
