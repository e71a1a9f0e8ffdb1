using MailCluster.Actors.Cluster;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Cluster;
using MailCluster.Storage.Postgres;
using MailCluster.Storage.Postgres.Cluster;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance;

/// <summary>Tests a store with a real standby behind one endpoint (I4, I18).</summary>
[Trait("Tier", "full")]
public sealed class PostgresFailoverTests : IAsyncLifetime
{
    private const string Sessions = "FROM pg_stat_activity WHERE application_name LIKE 'mailcluster/%'";
    private const string Waiting = Sessions + " AND wait_event = 'SyncRep'";

    /// <summary>With this time limit, no test can pass because a timeout has ended a wait.</summary>
    private static readonly TimeSpan Patient = TimeSpan.FromSeconds(1000);

    private readonly QuietMeters _meters = new();
    private readonly PostgresServer _primary;
    private readonly PostgresEngine _engine;
    private readonly PostgresProxy _endpoint;
    private PostgresServer _standby = null!;
    private PostgresDatabase _database = null!;
    private PostgresMailStore _store = null!;
    private PostgresClusterStore _cluster = null!;
    private PostgresPooler? _pooler;
    private NodePeer _node;

    public PostgresFailoverTests()
    {
        Assert.SkipWhen(PostgresServer.Missing is not null, PostgresServer.Missing ?? "");
        _primary = new();
        _engine = new(_primary);
        _endpoint = new(_primary.Port);
    }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _node = await _engine.JoinAsync("a");
        _standby = _primary.NewStandby(isSynchronous: true);
    }

    public async ValueTask DisposeAsync()
    {
        _primary.Dispose();
        _standby.Dispose();
        _pooler?.Dispose();
        await _store.DisposeAsync();
        await _cluster.DisposeAsync();
        _endpoint.Dispose();
        _engine.Dispose();
        _meters.Dispose();
    }

    [Fact]
    public async Task No_connection_stays_on_a_primary_that_has_become_read_only()
    {
        await OpenAsync(Patient);
        var alice = await _store.AddUserAsync();

        await _primary.SwitchOverAsync(_standby);
        await UntilAsync(() => _store.IsAway && _database.Primary.IsReadOnly);
        _endpoint.TargetPort = _standby.Port;
        await UntilAsync(() => _store.Fault is null);

        await _store.DeliverAsync(alice, 1);
        Assert.Equal((long[])[1], await _store.NumbersAsync(alice));
        Assert.Equal(RenewAnswer.Renewed, await _cluster.RenewAsync(_node, Patient, Token));
        Assert.False(_database.Primary.IsReadOnly);
        await UntilCountAsync(Sessions, 0);
    }

    [Fact]
    public async Task A_commit_that_waits_for_a_silent_primary_moves_to_the_new_one()
    {
        await OpenAsync(Patient);
        var alice = await _store.AddUserAsync();

        _primary.Pause();
        var delivery = _store.DeliverAsync(alice, 1);
        _standby.Promote();
        _endpoint.TargetPort = _standby.Port;

        await delivery;
        Assert.Equal((long[])[1], await _store.NumbersAsync(alice));
        Assert.Equal(RenewAnswer.Renewed, await _cluster.RenewAsync(_node, Patient, Token));
    }

    [Fact]
    public async Task A_node_leaves_a_read_only_primary_to_which_a_pooler_has_many_idle_connections()
    {
        await OpenThroughPoolerAsync(idleConnections: 40);
        var alice = await _store.AddUserAsync();

        await _primary.SwitchOverAsync(_standby);
        _endpoint.TargetPort = _standby.Port;
        await UntilAsync(() => _database.Primary.Generation > 0 && !_database.Primary.IsReadOnly);
        await UntilAsync(() => _store.Fault is null);

        await _store.DeliverAsync(alice, 1);
        Assert.Equal((long[])[1], await _store.NumbersAsync(alice));
        Assert.Equal(RenewAnswer.Renewed, await _cluster.RenewAsync(_node, Patient, Token));
    }

    [Fact]
    public async Task One_login_gets_past_all_idle_connections_that_a_pooler_has_to_a_read_only_primary()
    {
        await OpenThroughPoolerAsync(idleConnections: 10);
        await using var source = PostgresDatabase.WithoutChecks(_pooler!.ConnectionString).CreateSource("test");
        await UntilCountAsync(
            "FROM pg_stat_activity WHERE backend_start > now() - interval '1 s' AND query = 'DISCARD ALL'", 0);

        await _primary.SwitchOverAsync(_standby);
        _endpoint.TargetPort = _standby.Port;

        await using var connection = await source.OpenAsync(Token);
        Assert.Equal(_standby.Port, await Sql.ScalarAsync<int>(connection, "SELECT inet_server_port()", Token));
    }

    /// <summary>PgBouncer tests a connection that has been idle for long, and lets a client wait for that.</summary>
    [Theory]
    [InlineData("server_check_delay = 1000")]
    [InlineData("server_check_delay = 0")]
    public async Task A_commit_moves_from_a_silent_primary_to_which_a_pooler_has_idle_connections(string setting)
    {
        await OpenThroughPoolerAsync(idleConnections: 6, setting);
        var alice = await _store.AddUserAsync();

        _primary.Pause();
        var delivery = _store.DeliverAsync(alice, 1);
        _standby.Promote();
        _endpoint.TargetPort = _standby.Port;

        await delivery.WaitAsync(TimeSpan.FromMinutes(1), Token);
        Assert.Equal((long[])[1], await _store.NumbersAsync(alice));
        Assert.Equal(RenewAnswer.Renewed, await _cluster.RenewAsync(_node, Patient, Token));
        await UntilAsync(() => _store.Fault is null);
    }

    [Fact]
    public async Task Neither_a_timeout_nor_a_takeover_shows_a_commit_that_the_standby_lacks()
    {
        await OpenAsync(TimeSpan.FromSeconds(3));
        var alice = await _store.AddUserAsync();
        var heir = await _engine.JoinAsync("b");
        _standby.Pause();

        var body = _store.Body("x");
        _ = _store.CommitAsync(body, StoreSteps.Message(alice, 1, body));
        await UntilAsync(() => _store.IsAway);
        Assert.Empty(await _engine.QueryAsync("SELECT uid FROM message"));

        await _engine.ExecuteAsync("SET synchronous_commit = local; UPDATE node SET lease_until = now() WHERE id = 1");
        var claim = _cluster.ClaimAsync(heir, _node, Token);
        await UntilCountAsync(
            Sessions + " AND application_name LIKE '%/table' AND wait_event IN ('advisory', 'SyncRep')", 1);
        Assert.Empty(await _engine.QueryAsync("SELECT uid FROM message"));

        _standby.Resume();
        Assert.True(await claim);
        Assert.Single(await _engine.QueryAsync("SELECT uid FROM message"));
    }

    [Fact]
    public async Task A_commit_whose_wait_somebody_cancels_is_acknowledged_only_when_the_standby_has_it()
    {
        await OpenAsync(Patient);
        _standby.Pause();
        var commit = _store.CommitAsync(_store.Body("x"));
        await UntilCountAsync(Waiting, 1);

        var cancelled = await _primary.ExecuteAsync($"SELECT pid, pg_cancel_backend(pid) {Waiting}");
        await Task.WhenAny(commit, UntilCountAsync($"{Waiting} AND pid <> {cancelled}", 1));

        Assert.False(commit.IsCompleted);
        _standby.Resume();
        Assert.Equal(CommitOutcome.Committed, await commit);
    }

    [Fact]
    public async Task Writes_leave_one_waiting_session_while_the_standby_is_missing()
    {
        await OpenAsync(TimeSpan.FromSeconds(3));
        _standby.Pause();

        for (var attempt = 0; attempt < 3; attempt++)
        {
            await Assert.ThrowsAsync<StoreUnavailableException>(WriteAsync);
        }

        Assert.Equal(1L, await _primary.ExecuteAsync($"SELECT count(*) {Waiting}"));
        _standby.Resume();
        await UntilCountAsync(Waiting, 0);
        Assert.Equal(1, await WriteAsync());

        Task<int> WriteAsync() => _store.Engine.WriteBookkeepingAsync(
            session => session.RunAsync("INSERT INTO text_removal VALUES (1, 1)"), Token);
    }

    [Fact]
    public async Task The_server_ends_a_query_that_the_node_has_given_up()
    {
        const string Sleeping = Sessions + " AND wait_event = 'PgSleep'";
        await OpenAsync(Patient);
        using var stop = new CancellationTokenSource();
        var read = _store.Engine.ReadAsync(session => session.RunAsync("SELECT pg_sleep(1000)"), stop.Token).AsTask();
        await UntilCountAsync(Sleeping, 1);

        await stop.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => read);
        await UntilCountAsync(Sleeping, 0);
    }

    [Fact]
    public async Task Every_kind_of_connection_is_replaced_at_its_maximum_age_and_the_caches_stay()
    {
        await OpenAsync(Patient, ";Connection Lifetime=2");
        var flushes = 0;
        _store.Quotas.Changed += () => flushes++;
        await UntilCountAsync(Sessions + " AND application_name LIKE '%/listen'", 1);
        var first = await _primary.ExecuteAsync($"SELECT string_agg(pid::text, ',') {Sessions}");
        var probe = _store.Sweeper.Jobs.Single(job => job.Name == "database-probe");

        await PostgresFenceTests.WaitAsync(async () =>
        {
            await probe.Batch("", Token);
            await _engine.ExecuteAsync(ClusterSql.Notify);
            return await _primary.ExecuteAsync($"SELECT count(*) {Sessions} AND pid IN ({first})") is 0L;
        });

        Assert.Equal(0, flushes);
        await _store.DeliverAsync(await _store.AddUserAsync(), 1);
    }

    private static Task UntilAsync(Func<bool> condition) =>
        PostgresFenceTests.WaitAsync(() => Task.FromResult(condition()));

    private Task UntilCountAsync(string sessions, long count) => PostgresFenceTests.WaitAsync(
        async () => count.Equals(await _primary.ExecuteAsync($"SELECT count(*) {sessions}")));

    /// <param name="idleConnections">The pooler keeps at least this many, as it does after a node has left.</param>
    private async Task OpenThroughPoolerAsync(int idleConnections, params string[] settings)
    {
        Assert.SkipWhen(PostgresPooler.Missing is not null, PostgresPooler.Missing ?? "");
        _pooler = new(_endpoint.Through(await _engine.ConnectionAsync()), "session", more: settings);
        await OpenAsync(Patient);
        await using var source = _database.CreateSource("test", static connection => connection.Pooling = false);
        var opening = Enumerable.Range(0, idleConnections).Select(_ => source.OpenAsync(Token).AsTask());
        foreach (var connection in await Task.WhenAll(opening))
        {
            await connection.DisposeAsync();
        }
    }

    private async Task OpenAsync(TimeSpan silence, string settings = "")
    {
        var time = TimeProvider.System;
        var connection = _pooler?.ConnectionString ?? _endpoint.Through(await _engine.ConnectionAsync());
        connection += settings;
        var options = new PostgresStoreOptions { Silence = silence, CommitConnections = 2, RunsOwnJobs = false };
        _database = await PostgresDatabase.OpenAsync(connection, time, _engine.Log, Token);
        _store = await PostgresMailStore.OpenAsync(_database, _node, options, time, _engine.Log, _meters, Token);
        _cluster = new(_database, Patient, time, _engine.Log);
        await Task.WhenAll(_cluster.ReadAsync(Token), _cluster.RenewAsync(_node, Patient, Token));
    }
}
