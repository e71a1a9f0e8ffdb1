using MailCluster.Storage.Postgres;
using MailCluster.Storage.Upgrades;
using Microsoft.Extensions.Logging.Abstractions;

namespace MailCluster.Storage.Offline;

internal sealed class PostgresInspection : StoreInspection
{
    private const int ConnectionsMax = 2;
    private const int CommandSeconds = 15;

    private readonly PostgresDatabase _database;
    private readonly DatabaseSource _source;
    private readonly string _node;
    private readonly string _dataDirectory;

    private PostgresInspection(PostgresDatabase database, string node, string dataDirectory)
    {
        (_database, _node, _dataDirectory) = (database, node, dataDirectory);
        _source = database.CreateSource("mailcluster/doctor", static settings =>
        {
            settings.MinPoolSize = 0;
            settings.MaxPoolSize = ConnectionsMax;
            settings.CommandTimeout = CommandSeconds;
        });
    }

    public ConnectionCapacity Capacity => _database.Capacity;

    /// <exception cref="StoreOpenException">The server is unusable; a node would fail to start on it too.</exception>
    public static async Task<PostgresInspection> OpenAsync(
        string connectionString, string node, string dataDirectory, TimeProvider time,
        CancellationToken cancellationToken)
    {
        var database = await PostgresDatabase.OpenAsync(
            connectionString, migrates: false, time, NullLoggerFactory.Instance, cancellationToken)
            .ConfigureAwait(false);
        var inspection = new PostgresInspection(database, node, dataDirectory)
        {
            Description = $"PostgreSQL {database.ServerVersion} at {database.Place}",
            NewestVersion = PostgresMigrator.NewestVersion,
            Advice = database.Advice,
        };
        try
        {
            inspection.Schema = await inspection.ReadAsync(
                static session => SchemaState.ReadAsync(session, isSqlite: false), cancellationToken)
                .ConfigureAwait(false);
            return inspection;
        }
        catch
        {
            await inspection.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Counts the running nodes, and this node even if it is stopped.</summary>
    public async Task<int> CountNodesAsync(CancellationToken cancellationToken) => 1 + (Version == 0 ? 0
        : (int)(await ReadAsync(
            session => session.NumberAsync(
                "SELECT count(*) FROM node WHERE state <> 3 AND lease_until > clock_timestamp() "
                    + "AND lower(name) <> lower($1)", _node),
            cancellationToken).ConfigureAwait(false) ?? 0));

    /// <inheritdoc cref="PoolerCheck.FindLimitAsync"/>
    public Task<int?> FindPoolerLimitAsync(int needed, CancellationToken cancellationToken) =>
        PoolerCheck.FindLimitAsync(_database, _source, needed, cancellationToken);

    /// <summary>Commits a row lock, which changes no data but waits for the disk and the standbys.</summary>
    public ValueTask<TimeSpan> MeasureCommitAsync(TimeProvider time, CancellationToken cancellationToken) => ReadAsync(
        async session =>
        {
            _ = await session.RunAsync("BEGIN; SELECT 1 FROM schema_version LIMIT 1 FOR UPDATE").ConfigureAwait(false);
            var started = time.GetTimestamp();
            _ = await session.RunAsync("COMMIT").ConfigureAwait(false);
            return time.GetElapsedTime(started);
        },
        cancellationToken);

    public override async Task<string?> FindRollbackAsync(CancellationToken cancellationToken)
    {
        try
        {
            _ = await PostgresHistory.CheckAsync(
                _database, _node, _dataDirectory, records: false, NullLoggerFactory.Instance, cancellationToken)
                .ConfigureAwait(false);
            return null;
        }
        catch (StoreOpenException refusal)
        {
            return refusal.InnerException is { } cause ? throw PostgresErrors.Unavailable(cause) : refusal.Message;
        }
    }

    public override async ValueTask<T> ReadAsync<T>(
        Func<ISqlSession, ValueTask<T>> read, CancellationToken cancellationToken)
    {
        try
        {
            await using var connection = await _source.OpenAsync(cancellationToken).ConfigureAwait(false);
            return await read(new PostgresQueries(connection, cancellationToken)).ConfigureAwait(false);
        }
        catch (Exception thrown) when (PostgresErrors.IsOfDatabase(thrown))
        {
            throw PostgresErrors.Unavailable(thrown);
        }
    }

    public override ValueTask DisposeAsync() => _source.DisposeAsync();
}
