using MailCluster.Storage.Postgres;
using MailCluster.Storage.Sqlite;
using Microsoft.Extensions.Logging.Abstractions;

namespace MailCluster.Storage.Offline;

/// <summary>
/// Runs one directory transaction for a command, without starting a node. It does not migrate the schema. A SQLite
/// store must not be in use; PostgreSQL may be.
/// </summary>
internal static class MaintenanceWriter
{
    private const int CommandSeconds = 120;

    /// <exception cref="StoreOpenException">Nothing was written. The message is for the administrator.</exception>
    public static T OnSqlite<T>(string dataDirectory, Func<ISqlSession, ValueTask<T>> change)
    {
        SqliteLibrary.Load();
        using var directory = DataDirectory.Hold(dataDirectory);
        try
        {
            var options = new SqliteStoreOptions { DataDirectory = dataDirectory };
            using var database = StoreFile.Open(directory.DatabasePath, options, options.WriterCacheKibibytes);
            database.Execute("BEGIN IMMEDIATE");
            var result = SqliteSqlEngine.Completed(change(new SqliteQueries(database)));
            database.Execute("COMMIT");
            database.CutLog();
            return result;
        }
        catch (SqliteFault fault)
        {
            throw StoreFile.Explain(directory.DatabasePath, fault);
        }
    }

    /// <exception cref="StoreOpenException">The change failed. The message is for the administrator.</exception>
    public static async Task<T> OnPostgresAsync<T>(
        string connectionString, Func<ISqlSession, ValueTask<T>> change, TimeProvider time,
        CancellationToken cancellationToken)
    {
        var database = await PostgresDatabase.OpenAsync(
            connectionString, migrates: false, time, NullLoggerFactory.Instance, cancellationToken)
            .ConfigureAwait(false);
        try
        {
            await using var source = database.CreateSource("mailcluster/master-key", static settings =>
            {
                settings.Pooling = false;
                settings.CommandTimeout = CommandSeconds;
            });
            await using var connection = await source.OpenAsync(cancellationToken).ConfigureAwait(false);
            await using var transaction = await connection.BeginTransactionAsync(
                System.Data.IsolationLevel.ReadCommitted, cancellationToken).ConfigureAwait(false);
            var session = new PostgresQueries(connection, cancellationToken);
            _ = await session.RunAsync(PostgresSqlEngine.LockDirectory).ConfigureAwait(false);
            var result = await change(session).ConfigureAwait(false);

            // No node has this id. The running nodes remember its token like that of a peer.
            await new ChangeTokens(node: 0).CommitAsync(connection).ConfigureAwait(false);
            return result;
        }
        catch (Exception thrown) when (PostgresErrors.IsOfDatabase(thrown))
        {
            throw new StoreOpenException(
                $"Could not change the database {database.Place}: {PostgresErrors.Text(thrown)}", thrown);
        }
    }
}
