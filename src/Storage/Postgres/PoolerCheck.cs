using Npgsql;

namespace MailCluster.Storage.Postgres;

/// <summary>
/// Detects a connection pooler that shares server sessions between clients. With such a pooler, SET and LISTEN do not
/// outlast a transaction, and terminating a dead node's sessions would also hit other nodes.
/// </summary>
internal static class PoolerCheck
{
    private const string Session = "SELECT pg_backend_pid()";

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
        return await Sql.ScalarAsync<int>(second, Session, cancellationToken).ConfigureAwait(false) == session
            || await Sql.ScalarAsync<int>(first, Session, cancellationToken).ConfigureAwait(false) != session;
    }
}
