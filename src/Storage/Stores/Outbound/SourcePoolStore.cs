using System.Collections.Immutable;
using System.Net;
using MailCluster.Actors.Sending;
using MailCluster.Actors.Storage;

namespace MailCluster.Storage.Stores.Outbound;

/// <summary>An assignment of a pool.</summary>
/// <param name="Owner">Such as "the host", "tenant acme" or "domain example.org".</param>
internal sealed record PoolAssignment(string Owner, bool IsForForwards);

/// <summary>Stores the pools of source addresses. All nodes are notified of a change.</summary>
internal sealed class SourcePoolStore(ISqlEngine engine)
{
    /// <summary>The limit for all pools together. Every node holds them in memory.</summary>
    public const int AddressesMax = 4096;

    private const string OfTenants = $"FROM tenant_sending s WHERE s.{SendingStore.NamesPool} AND s.value = $1";

    private const string OfDomains =
        $"FROM domain_setting s JOIN domain d ON d.id = s.domain WHERE s.{SendingStore.NamesPool} AND s.value = $1";

    private const string OfPlans = $"FROM plan_sending s WHERE s.{SendingStore.NamesPool} AND s.value = $1";

    private const string CountAssignments =
        $"SELECT (SELECT count(*) {OfTenants}) + (SELECT count(*) {OfDomains}) + (SELECT count(*) {OfPlans})";

    private const string ListAssignments =
        "SELECT coalesce((SELECT 'tenant ' || name FROM tenant WHERE id = t.tenant), 'the host'), t.name "
        + $"FROM (SELECT s.tenant, s.name {OfTenants} ORDER BY s.tenant LIMIT $2) t UNION ALL "
        + $"SELECT * FROM (SELECT 'domain ' || d.name, s.name {OfDomains} ORDER BY s.domain LIMIT $2) d "
        + $"UNION ALL SELECT 'plan ' || s.plan, s.name {OfPlans} ORDER BY 1, 2 DESC LIMIT $2";

    public static async ValueTask<ImmutableArray<SourcePool>> ReadAllAsync(ISqlSession session)
    {
        var rows = await session.ListAsync(
            "SELECT pool, address, helo_name FROM source_address ORDER BY pool, address",
            static row => (Pool: row.Text(0), Source: new SourceAddress(IPAddress.Parse(row.Text(1)), row.Text(2))))
            .ConfigureAwait(false);
        return
        [
            .. rows.GroupBy(static row => row.Pool, static row => row.Source)
                .Select(static pool => new SourcePool(pool.Key, [.. pool])),
        ];
    }

    public static async ValueTask<bool> ExistsAsync(ISqlSession session, string pool) =>
        await session.NumberAsync("SELECT count(*) FROM source_address WHERE pool = $1", pool)
            .ConfigureAwait(false) > 0;

    /// <summary>Lists all pools by name.</summary>
    public ValueTask<ImmutableArray<SourcePool>> ListAsync(CancellationToken cancellationToken) =>
        engine.ReadAsync(ReadAllAsync, cancellationToken);

    public ValueTask<ImmutableArray<PoolAssignment>> ListAssignmentsAsync(
        string pool, int limit, CancellationToken cancellationToken) => engine.ReadAsync(
        session => session.ListAsync(
            ListAssignments,
            static row => new PoolAssignment(row.Text(0), row.Text(1) == SendingSetting.ForwardPool.Name), pool,
            (long)limit),
        cancellationToken);

    public async ValueTask<int> CountAssignmentsAsync(string pool, CancellationToken cancellationToken) =>
        (int)(await engine.ReadAsync(session => session.NumberAsync(CountAssignments, pool), cancellationToken)
            .ConfigureAwait(false) ?? 0);

    /// <summary>Adds a pool, or replaces its addresses.</summary>
    /// <returns>Conflict if all pools together would have too many addresses.</returns>
    public Task<DirectoryChange> SetAsync(SourcePool pool, CancellationToken cancellationToken) => engine.ChangeAsync(
        DirectoryScope.Host, SendingOwner.Host.Notice,
        async session =>
        {
            if (await session.NumberAsync("SELECT count(*) FROM source_address WHERE pool <> $1", pool.Name)
                .ConfigureAwait(false) + pool.Addresses.Length > AddressesMax)
            {
                return DirectoryChange.Conflict;
            }

            _ = await session.RunAsync("DELETE FROM source_address WHERE pool = $1", pool.Name).ConfigureAwait(false);
            foreach (var (address, heloName) in pool.Addresses)
            {
                _ = await session.RunAsync(
                    "INSERT INTO source_address (pool, address, helo_name) VALUES ($1, $2, $3)", pool.Name,
                    address.ToString(), heloName).ConfigureAwait(false);
            }

            return DirectoryChange.Done;
        },
        cancellationToken);

    /// <returns>Conflict if the pool is assigned.</returns>
    public Task<DirectoryChange> RemoveAsync(string pool, CancellationToken cancellationToken) => engine.ChangeAsync(
        DirectoryScope.All, SendingOwner.Host.Notice,
        async session =>
        {
            if (await session.NumberAsync(CountAssignments, pool).ConfigureAwait(false) > 0)
            {
                return DirectoryChange.Conflict;
            }

            // A removed domain keeps its settings. If it is restored, it must not get a later pool of the same name.
            _ = await session.RunAsync(
                $"DELETE FROM domain_setting WHERE {SendingStore.NamesPool} AND value = $1", pool)
                .ConfigureAwait(false);
            return await session.ChangeRowAsync("DELETE FROM source_address WHERE pool = $1", pool)
                .ConfigureAwait(false);
        },
        cancellationToken);
}
