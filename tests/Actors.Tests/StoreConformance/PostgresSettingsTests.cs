using MailCluster.Actors.Cluster;
using MailCluster.Actors.Storage;
using MailCluster.Storage;
using MailCluster.Storage.Offline;
using MailCluster.Storage.Postgres;
using MailCluster.Storage.Postgres.Cluster;
using MailCluster.Testing;
using Microsoft.Extensions.Logging.Abstractions;
using Npgsql;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance;

/// <summary>
/// Tests the store with connection poolers and with an administrator's settings for the database or user.
/// <see cref="PostgresFenceTests"/> covers fencing under another isolation level.
/// </summary>
public sealed class PostgresSettingsTests : IDisposable
{
    /// <summary>
    /// Settings that the store overrides: the administrator's value, and the value in the store's sessions.
    /// </summary>
    private static readonly (string Name, string Set, string Held)[] s_held =
    [
        ("default_transaction_isolation", "serializable", "read committed"), ("synchronous_commit", "off", "on"),
        ("statement_timeout", "9s", "0"), ("lock_timeout", "9s", "0"), ("idle_session_timeout", "9s", "0"),
        ("idle_in_transaction_session_timeout", "9s", "1min"), ("exit_on_error", "on", "off"),
        ("client_encoding", "LATIN1", "UTF8"), ("application_name", "other", "mailcluster/test"),
    ];

    /// <summary>Settings that do not affect the store.</summary>
    private static readonly string[] s_left =
    [
        "standard_conforming_strings = off", "bytea_output = 'escape'", "datestyle = 'SQL, DMY'",
        "intervalstyle = 'sql_standard'", "timezone = 'Pacific/Auckland'", "array_nulls = off",
        "extra_float_digits = -15",
    ];

    private readonly PostgresEngine _engine = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _engine.Dispose();

    [Fact]
    public async Task Every_table_has_a_replica_identity() => Assert.Empty(await _engine.QueryAsync("""
        SELECT relname FROM pg_class c
        WHERE relkind IN ('r', 'p') AND relnamespace = current_schema::regnamespace AND relreplident <> 'f'
            AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indimmediate
                AND (indisreplident OR (indisprimary AND relreplident = 'd')))
        """));

    [Fact]
    public async Task A_directory_as_the_host_is_reached_by_its_Unix_socket()
    {
        var connection = new NpgsqlConnectionStringBuilder(await _engine.ConnectionAsync())
        {
            Host = _engine.Server.SocketDirectory,
        };

        await using var source = (await OpenAsync(connection.ConnectionString)).CreateSource("mailcluster/test");

        await using var session = await source.OpenAsync(Token);
        await using var address = new NpgsqlCommand("SELECT inet_client_addr()", session);
        Assert.Equal(DBNull.Value, await address.ExecuteScalarAsync(Token));
    }

    [Fact]
    public async Task Settings_of_the_database_and_the_user_do_not_reach_the_store()
    {
        foreach (var setting in s_held.Select(held => $"{held.Name} = '{held.Set}'").Concat(s_left))
        {
            await SetAsync(setting);
        }

        await using var store = await _engine.OpenPostgresAsync(TimeProvider.System);
        var alice = await store.AddUserAsync("älice");
        await store.DeliverAsync(alice, 1, "\\x41 'a' ä");
        Assert.Equal((long[])[1], await store.NumbersAsync(alice));
        Assert.Null(store.Fault);

        await using var source = (await OpenAsync(await _engine.ConnectionAsync())).CreateSource("mailcluster/test");
        await using var session = await source.OpenAsync(Token);
        foreach (var (name, _, held) in s_held)
        {
            await using var show = new NpgsqlCommand($"SHOW {name}", session);
            Assert.Equal((name, held), (name, await show.ExecuteScalarAsync(Token)));
        }
    }

    [Fact]
    public async Task A_later_search_path_change_does_not_hide_the_tables()
    {
        await using var store = await _engine.OpenPostgresAsync(TimeProvider.System);
        var alice = await store.AddUserAsync();
        await store.DeliverAsync(alice, 1);

        await _engine.ExecuteAsync("CREATE SCHEMA elsewhere");
        await SetAsync("search_path = elsewhere");
        _ = await _engine.ExecuteAsync(
            "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity WHERE datname = current_database() "
            + $"AND application_name = '{PostgresMailStore.ApplicationName(_engine.Node)}'");

        await PostgresFenceTests.WaitAsync(async () => await store.CommitAsync() == CommitOutcome.Committed);
        await store.DeliverAsync(alice, 2);

        // A read may still pick a connection that was terminated.
        await PostgresFenceTests.WaitAsync(async () =>
        {
            try
            {
                return (await store.NumbersAsync(alice)).SequenceEqual([1, 2]);
            }
            catch (StoreUnavailableException)
            {
                return false;
            }
        });
    }

    [Fact]
    public async Task A_database_that_was_made_read_only_is_refused_with_the_name_of_the_setting()
    {
        var connection = await _engine.ConnectionAsync();
        await SetAsync("default_transaction_read_only = on");

        var refused = await Assert.ThrowsAsync<StoreOpenException>(() => OpenAsync(connection));

        Assert.Contains("default_transaction_read_only", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_node_works_through_a_pooler_in_session_mode_and_its_sessions_have_its_name()
    {
        Assert.SkipWhen(PostgresPooler.Missing is not null, PostgresPooler.Missing ?? "");
        using var pooler = new PostgresPooler(await _engine.ConnectionAsync(), "session");
        _engine.Route = _ => pooler.ConnectionString;
        await using var store = await _engine.OpenPostgresAsync(TimeProvider.System);
        await using var cluster = new PostgresClusterStore(
            await OpenAsync(pooler.ConnectionString), TimeSpan.FromMinutes(1), TimeProvider.System,
            NullLoggerFactory.Instance);
        var alice = await store.AddUserAsync();
        await store.DeliverAsync(alice, 1);

        Assert.Equal(
            RenewAnswer.Renewed, await cluster.RenewAsync(_engine.Node, TimeSpan.FromMinutes(1), Token));
        Assert.Equal((long[])[1], await store.NumbersAsync(alice));
        Assert.True(await _engine.ExecuteAsync(
            "SELECT count(*) FROM pg_stat_activity "
            + $"WHERE application_name = '{PostgresMailStore.ApplicationName(_engine.Node)}'") is >= 4L);
    }

    [Fact]
    public async Task A_pooler_in_transaction_mode_is_refused_with_advice()
    {
        Assert.SkipWhen(PostgresPooler.Missing is not null, PostgresPooler.Missing ?? "");
        using var pooler = new PostgresPooler(await _engine.ConnectionAsync(), "transaction");

        var refused = await Assert.ThrowsAsync<StoreOpenException>(() => OpenAsync(pooler.ConnectionString));

        Assert.Contains("session mode", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Doctor_finds_the_size_of_a_pool_that_is_too_small()
    {
        Assert.SkipWhen(PostgresPooler.Missing is not null, PostgresPooler.Missing ?? "");
        using var pooler = new PostgresPooler(await _engine.ConnectionAsync(), "session", poolSize: 4);
        await using var doctor = await PostgresInspection.OpenAsync(
            pooler.ConnectionString, "a", "unused", TimeProvider.System, Token);

        Assert.Null(await doctor.FindPoolerLimitAsync(4, Token));
        Assert.Equal(4, await doctor.FindPoolerLimitAsync(23, Token));
    }

    private static Task<PostgresDatabase> OpenAsync(string connection) =>
        PostgresDatabase.OpenAsync(connection, TimeProvider.System, NullLoggerFactory.Instance, Token);

    /// <summary>Applies a setting to new sessions of the store's user in this test's database.</summary>
    private async Task SetAsync(string setting)
    {
        var database = new NpgsqlConnectionStringBuilder(await _engine.ConnectionAsync()).Database;
        await _engine.ExecuteAsync($"ALTER ROLE {PostgresServer.User} IN DATABASE {database} SET {setting}");
    }
}
