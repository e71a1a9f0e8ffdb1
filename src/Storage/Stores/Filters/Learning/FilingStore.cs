using MailCluster.Shared;
using MailCluster.Shared.Learning;

namespace MailCluster.Storage.Stores.Filters.Learning;

/// <summary>Counts each tenant's filed and rescued mail, for this week and the two before it.</summary>
internal sealed class FilingStore(ISqlEngine engine, TimeProvider time)
{
    private const int Weeks = 3;

    /// <summary>Further tenants have the host's threshold.</summary>
    private const long TenantsMax = 10_000;

    private const string Sums =
        "SELECT CAST(coalesce(sum(filed), 0) AS bigint), CAST(coalesce(sum(rescued), 0) AS bigint)";

    private const string Add =
        "INSERT INTO junk_filing (tenant, week, filed, rescued) SELECT id, $2, $3, $4 FROM tenant WHERE id = $1 "
        + "ON CONFLICT (tenant, week) DO UPDATE SET filed = junk_filing.filed + excluded.filed, "
        + "rescued = junk_filing.rescued + excluded.rescued";

    private long Week => time.GetUtcNow().ToUnixTimeSeconds() / (7 * TimeSpan.SecondsPerDay);

    /// <summary>All nodes write in the order of the tenants, so that their transactions cannot deadlock.</summary>
    public Task AddAsync(IEnumerable<KeyValuePair<TenantId, Filings>> counts, CancellationToken cancellationToken) =>
        engine.WriteBookkeepingAsync(
            session => session.RunEachAsync(Add, counts.OrderBy(static each => each.Key.Value)
                .Select(each => new object?[] { each.Key.Value, Week, each.Value.Filed, each.Value.Rescued })),
            cancellationToken);

    public ValueTask<RescueRates> ReadRatesAsync(int threshold, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            async session =>
            {
                var tenants = await session.ListAsync(
                    $"{Sums}, tenant FROM junk_filing WHERE week > $1 GROUP BY tenant HAVING sum(rescued) > 0 "
                    + "ORDER BY 2 DESC LIMIT $2",
                    static row => (new TenantId(row.Number(2)), Read(row)), Week - Weeks, TenantsMax)
                    .ConfigureAwait(false);
                var total = await session.ListAsync($"{Sums} FROM junk_filing WHERE week > $1", Read, Week - Weeks)
                    .ConfigureAwait(false);
                return new RescueRates(threshold, total[0], tenants.ToDictionary());
            },
            cancellationToken);

    public async ValueTask<Filings> ReadAsync(TenantId tenant, CancellationToken cancellationToken) =>
        (await engine.ReadAsync(
            session => session.ListAsync(
                $"{Sums} FROM junk_filing WHERE tenant = $1 AND week > $2", Read, tenant.Value, Week - Weeks),
            cancellationToken).ConfigureAwait(false))[0];

    public async Task<string[]> ListNamesAsync(IEnumerable<TenantId> tenants, CancellationToken cancellationToken) =>
    [
        .. await engine.ReadAsync(
            session => session.ListAsync(
                "SELECT name FROM tenant WHERE id = ANY ($1) ORDER BY name", static row => row.Text(0),
                tenants.Select(static tenant => tenant.Value).ToArray()),
            cancellationToken).ConfigureAwait(false),
    ];

    /// <returns>True if there may be more to delete.</returns>
    public async Task<bool> TrimAsync(CancellationToken cancellationToken)
    {
        var tenants = await engine.ReadAsync(
            session => session.NumbersAsync("SELECT tenant FROM junk_filing WHERE week <= $1 LIMIT 1000", Week - Weeks),
            cancellationToken).ConfigureAwait(false);
        return !tenants.IsEmpty && await engine.WriteAsync(
            session => session.RunAsync(
                "DELETE FROM junk_filing WHERE tenant = ANY ($1) AND week <= $2", tenants.ToArray(), Week - Weeks),
            cancellationToken).ConfigureAwait(false) > 0;
    }

    private static Filings Read(ISqlRow row) => new(row.Number(0), row.Number(1));
}
