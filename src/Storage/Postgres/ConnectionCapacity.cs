using System.Globalization;
using MailCluster.Storage.Postgres.Cluster;
using Npgsql;

namespace MailCluster.Storage.Postgres;

/// <summary>How many connections the server allows the cluster, and whether that is enough.</summary>
/// <param name="Limit">The name of the lowest limit, for messages.</param>
internal sealed record ConnectionCapacity(int Allowed, string Limit)
{
    /// <summary>The connections outside the two configurable pools: membership and the change feed.</summary>
    public const int FixedPerNode = PostgresClusterStore.ConnectionsMax + 1;

    public const string Remedy = "Raise that limit, or lower Store.ReadConnections and Store.CommitConnections.";

    // reserved_connections exists from PostgreSQL 16. Superusers are exempt from the limits of roles and databases.
    private const string LowestLimit =
        """
        SELECT allowed, name FROM (
            SELECT current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int
                - coalesce(current_setting('reserved_connections', true)::int, 0) AS allowed,
                'max_connections, less the reserved connections' AS name
            UNION ALL SELECT rolconnlimit, 'the CONNECTION LIMIT of the role' FROM pg_roles
                WHERE rolname = session_user AND rolconnlimit >= 0 AND NOT rolsuper
            UNION ALL SELECT datconnlimit, 'the CONNECTION LIMIT of the database' FROM pg_database
                WHERE datname = current_database() AND datconnlimit >= 0 AND current_setting('is_superuser') = 'off'
        ) limits ORDER BY allowed LIMIT 1
        """;

    public static int PerNode(PostgresStoreOptions pools) =>
        pools.ReadConnections + pools.CommitConnections + FixedPerNode;

    public static async Task<ConnectionCapacity> ReadAsync(
        NpgsqlConnection connection, CancellationToken cancellationToken) =>
        (await Sql.ListAsync(
            connection, LowestLimit, static row => new ConnectionCapacity(row.GetInt32(0), row.GetString(1)),
            cancellationToken).ConfigureAwait(false))[0];

    /// <summary>Assumes that all nodes have the same pool sizes.</summary>
    public bool Carries(int nodes, PostgresStoreOptions pools) => nodes * PerNode(pools) <= Allowed;

    public string Describe(int nodes, PostgresStoreOptions pools) => string.Create(
        CultureInfo.InvariantCulture,
        $"{nodes} {(nodes == 1 ? "node" : "nodes")} can open up to {nodes * PerNode(pools)} connections "
            + $"({PerNode(pools)} each), and PostgreSQL allows {Allowed} ({Limit}).");

    /// <summary>Returns null if the server can carry this number of nodes.</summary>
    public string? Warning(int nodes, PostgresStoreOptions pools) =>
        Carries(nodes, pools) ? null : $"{Describe(nodes, pools)} {Remedy}";
}
