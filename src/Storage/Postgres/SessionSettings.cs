using Npgsql;

namespace MailCluster.Storage.Postgres;

/// <summary>
/// The settings that every session of this program uses, overriding those of the server, the database and the user.
/// They are applied inside the session, because poolers reject or drop settings in the startup packet.
/// </summary>
internal sealed class SessionSettings
{
    // Settings that the server does not know are skipped; such a version does not need them.
    private const string Apply =
        "SELECT set_config(name, value, false) FROM unnest($1::text[], $2::text[]) AS wanted (name, value) "
        + "WHERE current_setting(name, true) IS NOT NULL";

    // With "off", a crash could lose acknowledged mail. All other values wait at least for the local disk.
    private const string Synchronous =
        "SELECT set_config('synchronous_commit', 'on', false) WHERE current_setting('synchronous_commit') = 'off'";

    // The node sends no cancel requests, so the server must notice by itself that a query's client has gone. This does
    // not interrupt a commit. A server on Windows refuses the setting.
    private const string CheckClient =
        "SELECT set_config('client_connection_check_interval', '2s', false) "
        + "WHERE current_setting('client_connection_check_interval', true) IS NOT NULL "
        + "AND current_setting('dynamic_shared_memory_type') <> 'windows'";

    private static readonly (string Name, string Value)[] s_always =
    [
        // After waiting for a lock, a statement must see its holder's changes. Fencing and membership rely on this.
        ("default_transaction_isolation", "read committed"),

        // A commit that is cancelled while it waits for a standby reports success without being replicated.
        ("statement_timeout", "0"),
        ("transaction_timeout", "0"),
        ("lock_timeout", "0"),

        // Connections may be idle for as long as no mail arrives, but a dead node must not keep its locks.
        ("idle_session_timeout", "0"),
        ("idle_in_transaction_session_timeout", "60s"),

        // The server ends a session 30 s after its last packet. If the node has closed the connection during an outage
        // of the network, the first probe after the outage ends it.
        ("tcp_keepalives_idle", "10"),
        ("tcp_keepalives_interval", "2"),
        ("tcp_keepalives_count", "10"),
        ("tcp_user_timeout", "30000"),

        // A warning is the only sign that somebody has cancelled a commit's wait for its standby.
        ("client_min_messages", "warning"),

        // A refused statement is a normal result and must not end the session.
        ("exit_on_error", "off"),
    ];

    private readonly string[] _names;
    private readonly string[] _values;

    /// <param name="applicationName">
    /// Identifies a dead node's sessions in a takeover. It is set again because a pooler may have changed it.
    /// </param>
    /// <param name="schema">The quoted schema name, or null to leave the search path unchanged.</param>
    /// <param name="own">Settings for this kind of connection. They override the defaults.</param>
    public SessionSettings(string applicationName, string? schema, ReadOnlySpan<(string Name, string Value)> own)
    {
        var all = new Dictionary<string, string> { ["application_name"] = applicationName };
        if (schema is not null)
        {
            all["search_path"] = schema;
        }

        foreach (var (name, value) in (ReadOnlySpan<(string Name, string Value)>)[.. s_always, .. own])
        {
            all[name] = value;
        }

        _names = [.. all.Keys];
        _values = [.. all.Values];
    }

    /// <summary>Applies the settings to a newly opened session, and registers it.</summary>
    /// <exception cref="NoWritesException">The server is not writable.</exception>
    public async Task ApplyAsync(NpgsqlConnection connection, PrimaryServer primary)
    {
        await using var batch = new NpgsqlBatch(connection)
        {
            Timeout = connection.ConnectionTimeout,
            BatchCommands =
            {
                new(PrimaryServer.ReadState),
                new(Apply) { Parameters = { new() { Value = _names }, new() { Value = _values } } },
                new(Synchronous),
                new(CheckClient),
            },
        };
        long server;
        string? refusal;
        bool isPooled;
        await using (var answers = await batch.ExecuteReaderAsync().ConfigureAwait(false))
        {
            _ = await answers.ReadAsync().ConfigureAwait(false);
            server = answers.GetInt64(0);
            refusal = answers.GetValue(1) as string;

            // A pooler announces a process id of its own.
            isPooled = answers.GetInt32(2) != connection.ProcessID;
            while (await answers.NextResultAsync().ConfigureAwait(false))
            {
            }
        }

        var isReused = false;
        if (refusal is not null && isPooled)
        {
            isReused = await PooledSessions.DiscardAsync(connection).ConfigureAwait(false);
        }

        primary.RequireWritable(server, refusal, isReused);
        primary.Register(connection, server, isPooled);
    }
}
