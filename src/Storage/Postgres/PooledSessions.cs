using Npgsql;

namespace MailCluster.Storage.Postgres;

/// <summary>
/// Makes a pooler give up its connections to a former primary (invariant I18). PgBouncer keeps a connection for the
/// next client, unless its client leaves inside a transaction or a request (disconnect_client in its source).
/// </summary>
internal static class PooledSessions
{
    private const string IsReused =
        "SELECT backend_start < now() - interval '1 second' FROM pg_stat_activity WHERE pid = pg_backend_pid()";

    /// <summary>The message Flush, which gets no reply (PostgreSQL manual, "Message Formats").</summary>
    private static readonly byte[] Flush = [(byte)'H', 0, 0, 0, 4];

    /// <summary>Leaves a transaction open on a connection that is about to be closed.</summary>
    /// <returns>True if the pooler had this session before the login.</returns>
    public static async Task<bool> DiscardAsync(NpgsqlConnection connection)
    {
        _ = await Sql.RunAsync(connection, "BEGIN", CancellationToken.None).ConfigureAwait(false);
        return await Sql.ScalarAsync<bool>(connection, IsReused, CancellationToken.None).ConfigureAwait(false);
    }

    /// <summary>
    /// Begins a request on a connection that is about to be broken, and that another thread may hold. Otherwise the
    /// pooler would reset the session, and would let new clients wait for that reply from a silent server.
    /// </summary>
    public static async Task MarkBusyAsync(Stream toPooler)
    {
        try
        {
            await toPooler.WriteAsync(Flush).ConfigureAwait(false);
        }
        catch (Exception thrown) when (thrown is IOException or NotSupportedException or InvalidOperationException)
        {
            // The connection has ended, or its holder is sending a request.
        }
    }
}
