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
    /// <summary>Selects the server's start time, why it accepts no writes or NULL, and the session's process.</summary>
    public const string ReadState =
        """
        SELECT (extract(epoch FROM pg_postmaster_start_time()) * 1000000)::bigint,
        CASE WHEN pg_is_in_recovery()
            THEN 'it is a standby; set Host to the primary, or list all servers'
        WHEN current_setting('default_transaction_read_only') = 'on'
            THEN 'default_transaction_read_only is on for the server, the database or the user; turn it off'
        END,
        pg_backend_pid()
        """;

    /// <summary>PgBouncer keeps an unused connection for this long by default (server_idle_timeout).</summary>
    private static readonly TimeSpan PoolerIdleTime = TimeSpan.FromMinutes(10);

    private readonly Lock _gate = new();
    private readonly List<Link> _links = [];
    private long? _server;
    private long? _changed;
    private volatile bool _isPooled;
    private volatile int _generation;
    private volatile bool _isReadOnly;
    private volatile bool _isSilent;

    /// <summary>Increases with each change. A connection of an earlier generation is broken.</summary>
    public int Generation => _generation;

    /// <summary>True from when the primary becomes read-only until a writable server is found.</summary>
    public bool IsReadOnly => _isReadOnly;

    /// <summary>True from a late health check until the next login.</summary>
    public bool IsSilent => _isSilent;

    /// <summary>True once a connection has gone through a pooler.</summary>
    public bool IsPooled => _isPooled;

    /// <summary>True if a pooler may give a login a connection to a server that does not answer.</summary>
    public bool MayPoolerBeStale
    {
        get
        {
            lock (_gate)
            {
                var hasChanged = _changed is { } at && TimeProvider.System.GetElapsedTime(at) < PoolerIdleTime;
                return _isPooled && (_isSilent || hasChanged);
            }
        }
    }

    public void NoteSilence() => _isSilent = true;

    /// <summary>Registers a new connection to a writable server, which is the primary from now on.</summary>
    /// <param name="isPooled">True if the connection goes through a pooler.</param>
    public void Register(NpgsqlConnection connection, long server, bool isPooled)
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
            _isPooled |= isPooled;
            _ = _links.RemoveAll(static link => link.Socket.SafeHandle.IsClosed);
            var toPooler = isPooled ? DriverInternals.StreamOf(connection) : null;
            _links.Add(new(DriverInternals.SocketOf(connection), toPooler));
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
    /// <param name="isReused">See <see cref="NoWritesException.IsOfReusedSession"/>.</param>
    /// <exception cref="NoWritesException">The server is not writable.</exception>
    public void RequireWritable(long server, string? refusal, bool isReused = false)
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

        throw new NoWritesException(refusal, isPassing: false) { IsOfReusedSession = isReused };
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
        _changed = TimeProvider.System.GetTimestamp();
        _generation++;
        foreach (var (socket, toPooler) in _links)
        {
            if (toPooler is not null)
            {
                _ = PooledSessions.MarkBusyAsync(toPooler);
            }

            Break(socket);
        }

        _links.Clear();
    }

    /// <param name="ToPooler">Null for a direct connection.</param>
    private readonly record struct Link(Socket Socket, Stream? ToPooler);
}
