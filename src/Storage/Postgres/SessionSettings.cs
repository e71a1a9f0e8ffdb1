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

    private const string Writes =
        "SELECT pg_is_in_recovery(), current_setting('default_transaction_read_only') = 'on'";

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

    /// <summary>Applies the settings to a newly opened session.</summary>
    /// <exception cref="NoWritesException">The server is not writable.</exception>
    public async Task ApplyAsync(NpgsqlConnection connection)
    {
        await using var batch = new NpgsqlBatch(connection)
        {
            Timeout = connection.ConnectionTimeout,
            BatchCommands =
            {
                new(Writes),
                new(Apply) { Parameters = { new() { Value = _names }, new() { Value = _values } } },
                new(Synchronous),
            },
        };
        await using var answers = await batch.ExecuteReaderAsync().ConfigureAwait(false);
        _ = await answers.ReadAsync().ConfigureAwait(false);
        if (answers.GetBoolean(0))
        {
            throw new NoWritesException(
                "it is a standby; set Host to the primary, or list all servers", isPassing: false);
        }

        if (answers.GetBoolean(1))
        {
            throw new NoWritesException(
                "default_transaction_read_only is on for the server, the database or the user; turn it off",
                isPassing: false);
        }

        while (await answers.NextResultAsync().ConfigureAwait(false))
        {
        }
    }
}
