using Npgsql;

namespace MailCluster.Storage.Postgres;

/// <summary>
/// What holds in every session of this program, whatever is set for the server, the database or the user. Said in the
/// session itself: poolers refuse or drop what stands in a start-up packet.
/// </summary>
internal sealed class SessionSettings
{
    // A version that does not know a setting does not need it.
    private const string Apply =
        "SELECT set_config(name, value, false) FROM unnest($1::text[], $2::text[]) AS wanted (name, value) "
        + "WHERE current_setting(name, true) IS NOT NULL";

    // Off would acknowledge mail that a crash loses. All other values wait for this server's disk at least.
    private const string Synchronous =
        "SELECT set_config('synchronous_commit', 'on', false) WHERE current_setting('synchronous_commit') = 'off'";

    private const string Writes =
        "SELECT pg_is_in_recovery(), current_setting('default_transaction_read_only') = 'on'";

    private static readonly (string Name, string Value)[] s_always =
    [
        // Who waited for a lock has to see what its holder did: the fence and all changes of the cluster rely on it.
        ("default_transaction_isolation", "read committed"),

        // A commit that is cancelled while it waits for a standby is answered as if it were there.
        ("statement_timeout", "0"),
        ("transaction_timeout", "0"),
        ("lock_timeout", "0"),

        // Connections are idle for as long as no mail comes; a node that is gone keeps no locks.
        ("idle_session_timeout", "0"),
        ("idle_in_transaction_session_timeout", "60s"),

        // A statement that is refused is an answer, not the end of the session.
        ("exit_on_error", "off"),
    ];

    private readonly string[] _names;
    private readonly string[] _values;

    /// <param name="applicationName">By it a claimer ends the sessions of a dead node; a pooler may have changed
    /// it.</param>
    /// <param name="schema">Where the tables are, quoted; null: not known yet, the search path stays.</param>
    /// <param name="own">Of this use of the database; they win.</param>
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

    /// <summary>In a session that has just begun.</summary>
    /// <exception cref="NoWritesException">The server takes no writes.</exception>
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
