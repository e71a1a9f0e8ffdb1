using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Npgsql;

namespace MailCluster.Storage.Postgres;

/// <summary>
/// Decides that the primary has changed, and then breaks all of the node's connections to the old one, also those that
/// wait for a reply (invariant I18). One address can lead to several servers, so a server is known by its start time.
/// </summary>
internal sealed class PrimaryServer(ILogger log)
{
    /// <summary>Selects the server's start time, and why it accepts no writes, or NULL.</summary>
    public const string ReadState =
        """
        SELECT (extract(epoch FROM pg_postmaster_start_time()) * 1000000)::bigint,
        CASE WHEN pg_is_in_recovery()
            THEN 'it is a standby; set Host to the primary, or list all servers'
        WHEN current_setting('default_transaction_read_only') = 'on'
            THEN 'default_transaction_read_only is on for the server, the database or the user; turn it off'
        END
        """;

    private readonly Lock _gate = new();
    private readonly List<Socket> _sockets = [];
    private long? _server;
    private volatile int _generation;
    private volatile bool _isReadOnly;
    private volatile bool _isSilent;

    /// <summary>Increases with each change. A connection of an earlier generation is broken.</summary>
    public int Generation => _generation;

    /// <summary>True from when the primary becomes read-only until a writable server is found.</summary>
    public bool IsReadOnly => _isReadOnly;

    /// <summary>True from a late health check until the next login.</summary>
    public bool IsSilent => _isSilent;

    public void NoteSilence() => _isSilent = true;

    /// <summary>Registers a new connection to a writable server, which is the primary from now on.</summary>
    public void Register(NpgsqlConnection connection, long server)
    {
        lock (_gate)
        {
            if (_server is not null && _server != server)
            {
                Abandon("the primary has restarted or was replaced");
            }

            _server = server;
            _isReadOnly = false;
            _isSilent = false;
            _ = _sockets.RemoveAll(static socket => socket.SafeHandle.IsClosed);
            _sockets.Add(DriverInternals.SocketOf(connection));
        }
    }

    /// <summary>
    /// Checks the server of an open connection. That normally needs no query, because the server reports a change of
    /// this setting by itself (PostgreSQL manual, "Asynchronous Operations").
    /// </summary>
    /// <exception cref="NoWritesException">The server is not writable.</exception>
    public async ValueTask CheckAsync(NpgsqlConnection connection, CancellationToken cancellationToken)
    {
        if (connection.PostgresParameters.GetValueOrDefault("default_transaction_read_only") != "off")
        {
            var state = await Sql.ListAsync(
                connection, ReadState, static row => (Server: row.GetInt64(0), Refusal: row.GetValue(1) as string),
                cancellationToken).ConfigureAwait(false);
            RequireWritable(state[0].Server, state[0].Refusal);
        }
    }

    /// <summary>Checks the values of <see cref="ReadState"/>, from a new or an open connection.</summary>
    /// <exception cref="NoWritesException">The server is not writable.</exception>
    public void RequireWritable(long server, string? refusal)
    {
        if (refusal is null)
        {
            return;
        }

        lock (_gate)
        {
            if (_server == server)
            {
                _isReadOnly = true;
                Abandon("the server has become read-only");
            }
        }

        throw new NoWritesException(refusal, isPassing: false);
    }

    private static void Break(Socket socket)
    {
        try
        {
            socket.Shutdown(SocketShutdown.Both);
        }
        catch (Exception thrown) when (thrown is SocketException or ObjectDisposedException)
        {
            // The connection has ended already.
        }
    }

    private void Abandon(string reason)
    {
        PostgresLog.PrimaryChanged(log, reason);
        _server = null;
        _generation++;
        foreach (var socket in _sockets)
        {
            Break(socket);
        }

        _sockets.Clear();
    }
}
