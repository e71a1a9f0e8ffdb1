using MailCluster.Actors.Storage;
using Npgsql;

namespace MailCluster.Storage.Postgres;

/// <summary>
/// Refuses writes while a commit that has timed out still waits for a synchronous standby. The server keeps such a
/// session until a standby returns, so further commits would use up its connections.
/// </summary>
/// <param name="timeout">The time limit of a commit.</param>
internal sealed class StandbyWait(TimeSpan timeout)
{
    private const string IsWaiting =
        """
        SELECT EXISTS (SELECT FROM pg_stat_activity WHERE wait_event = 'SyncRep'
            AND application_name = current_setting('application_name') AND query_start < now() - $1)
        """;

    private volatile bool _hasTimedOut;

    /// <exception cref="StoreUnavailableException">No synchronous standby confirms commits.</exception>
    public async ValueTask<T> WriteAsync<T>(NpgsqlConnection connection, Func<ValueTask<T>> write)
    {
        if (_hasTimedOut && await IsWaitingAsync(connection).ConfigureAwait(false))
        {
            throw new StoreUnavailableException("The database is waiting for a synchronous standby.");
        }

        try
        {
            return await write().ConfigureAwait(false);
        }
        catch (NpgsqlException thrown) when (thrown.InnerException is TimeoutException)
        {
            _hasTimedOut = true;
            throw;
        }
    }

    private async ValueTask<bool> IsWaitingAsync(NpgsqlConnection connection)
    {
        try
        {
            _hasTimedOut = await Sql.ScalarAsync<bool>(connection, IsWaiting, CancellationToken.None, timeout / 2)
                .ConfigureAwait(false);
        }
        catch (PostgresException error) when (error.SqlState == PostgresErrorCodes.InsufficientPrivilege)
        {
            _hasTimedOut = false;
        }

        return _hasTimedOut;
    }
}
