using Npgsql;

namespace MailCluster.Storage.Postgres;

/// <summary>
/// Detects a connection pooler that shares server sessions between clients. With such a pooler, SET and LISTEN do not
/// outlast a transaction, and terminating a dead node's sessions would also hit other nodes.
/// </summary>
internal static class PoolerCheck
{
    private const string Session = "SELECT pg_backend_pid()";

    private const string CountSessions =
        "SELECT count(*)::int FROM pg_stat_activity "
        + "WHERE usename = session_user AND datname = current_database() AND backend_type = 'client backend'";

    private const int WaitSeconds = 3;

    /// <summary>
    /// Returns the size of a pooler's pool if it is below <paramref name="needed"/>, and otherwise null. PgBouncer
    /// shows its settings only to its own administrators, so this opens sessions until there are enough or one waits.
    /// </summary>
    public static async Task<int?> FindLimitAsync(
        PostgresDatabase database, DatabaseSource source, int needed, CancellationToken cancellationToken)
    {
        await using var probes = database.CreateSource("mailcluster/doctor", ConfigureProbes);
        var held = new List<NpgsqlConnection>();
        var sessions = 0;
        try
        {
            await using var first = await source.OpenAsync(cancellationToken).ConfigureAwait(false);
            var session = await Sql.ScalarAsync<int>(first, Session, cancellationToken).ConfigureAwait(false);
            var isDirect = session == first.ProcessID;
            if (isDirect)
            {
                return null;
            }

            while (held.Count < needed)
            {
                sessions = await Sql.ScalarAsync<int>(first, CountSessions, cancellationToken).ConfigureAwait(false);
                if (sessions >= needed)
                {
                    break;
                }

                held.Add(await probes.OpenAsync(cancellationToken).ConfigureAwait(false));
            }

            return null;
        }
        catch (Exception thrown) when (PostgresErrors.IsOfDatabase(thrown))
        {
            if (sessions > 0)
            {
                return sessions;
            }

            throw PostgresErrors.Unavailable(thrown);
        }
        finally
        {
            foreach (var connection in held)
            {
                await connection.DisposeAsync().ConfigureAwait(false);
            }
        }
    }

    public static async Task<bool> SharesSessionsAsync(
        DatabaseSource source, NpgsqlConnection first, CancellationToken cancellationToken)
    {
        var session = await Sql.ScalarAsync<int>(first, Session, cancellationToken).ConfigureAwait(false);
        if (session == first.ProcessID)
        {
            // The process ids match, so this is a direct connection to the server.
            return false;
        }

        await using var second = await source.OpenAsync(cancellationToken).ConfigureAwait(false);
        await using var transaction = await second.BeginTransactionAsync(cancellationToken).ConfigureAwait(false);
        var sessionOfSecond = await Sql.ScalarAsync<int>(second, Session, cancellationToken).ConfigureAwait(false);
        if (sessionOfSecond == session)
        {
            return true;
        }

        var sessionOfFirst = await Sql.ScalarAsync<int>(first, Session, cancellationToken).ConfigureAwait(false);
        return sessionOfFirst != session;
    }

    private static void ConfigureProbes(NpgsqlConnectionStringBuilder settings)
    {
        settings.Pooling = false;
        settings.Timeout = WaitSeconds;
    }
}
