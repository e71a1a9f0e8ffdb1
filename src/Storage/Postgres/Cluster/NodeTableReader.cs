using MailCluster.Actors.Storage;
using MailCluster.Shared.Cluster;
using Npgsql;

namespace MailCluster.Storage.Postgres.Cluster;

/// <summary>
/// Reads the table of nodes for a node that has not joined yet. It changes nothing, logs nothing and never retries.
/// </summary>
internal sealed class NodeTableReader(string connectionString) : IAsyncDisposable
{
    private DatabaseSource? _source;
    private NpgsqlConnection? _connection;

    /// <exception cref="StoreUnavailableException">The database is unavailable, or has no such table yet.</exception>
    /// <exception cref="StoreOpenException">The connection string is invalid.</exception>
    public async Task<List<NodeRow>> ReadAsync(CancellationToken cancellationToken)
    {
        try
        {
            _source ??= PostgresDatabase.WithoutChecks(connectionString)
                .CreateSource("mailcluster/warm-up", static settings => settings.Pooling = false);
            _connection ??= await _source.OpenAsync(cancellationToken).ConfigureAwait(false);
            await using var command = new NpgsqlCommand(ClusterSql.ReadNodes, _connection);
            await using var rows = await command.ExecuteReaderAsync(cancellationToken).ConfigureAwait(false);
            List<NodeRow> nodes = [];
            while (await rows.ReadAsync(cancellationToken).ConfigureAwait(false))
            {
                nodes.Add(PostgresClusterStore.ReadNode(rows));
            }

            return nodes;
        }
        catch (Exception thrown) when (PostgresErrors.IsOfDatabase(thrown))
        {
            throw PostgresErrors.Unavailable(thrown);
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_connection is not null)
        {
            await _connection.DisposeAsync().ConfigureAwait(false);
        }

        if (_source is not null)
        {
            await _source.DisposeAsync().ConfigureAwait(false);
        }
    }
}
