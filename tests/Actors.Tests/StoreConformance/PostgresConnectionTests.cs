using MailCluster.Actors.Cluster;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Storage.Postgres;
using MailCluster.Storage.Postgres.Cluster;
using MailCluster.Testing;
using Microsoft.Extensions.Logging.Abstractions;
using Npgsql;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance;

/// <summary>How a node shares its connections, also when it cannot open more.</summary>
public sealed class PostgresConnectionTests : IDisposable
{
    private readonly PostgresEngine _engine = new();
    private readonly PostgresProxy _proxy;

    public PostgresConnectionTests()
    {
        _proxy = new(_engine.Server.Port);
        _engine.Route = _proxy.Through;
        _engine.Configure = options => options with { CommitConnections = 1, ReadConnections = 4 };
    }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _proxy.Dispose();
        _engine.Dispose();
    }

    [Fact]
    public async Task Reads_wait_for_the_open_connections_when_new_ones_are_refused()
    {
        await using var store = await _engine.OpenPostgresAsync(TimeProvider.System);
        (_proxy.RefusesConnections, _proxy.Delay) = (true, TimeSpan.FromMilliseconds(2));

        await Task.WhenAll(Enumerable.Range(0, 100).Select(_ => ReadAsync(store, "SELECT 1")));

        Assert.InRange(_proxy.Connections, 0, 50);
    }

    [Fact]
    public async Task Membership_waits_for_its_open_connections_and_does_not_close_old_ones()
    {
        var (lease, node) = (TimeSpan.FromMinutes(1), await _engine.JoinAsync("a"));
        var database = await OpenAsync(_proxy.Through(await _engine.ConnectionAsync()) + ";Connection Lifetime=1");
        await using var store = new PostgresClusterStore(database, lease, TimeProvider.System, _engine.Log);
        await Task.WhenAll(store.ReadAsync(Token), store.RenewAsync(node, lease, Token));
        (_proxy.RefusesConnections, _proxy.Delay) = (true, TimeSpan.FromMilliseconds(100));

        await Task.WhenAll(Enumerable.Range(0, 11).Select(_ => store.ReadAsync(Token)));

        Assert.Equal(RenewAnswer.Renewed, await store.RenewAsync(node, lease, Token));
    }

    [Fact]
    public async Task Commits_and_notifications_take_over_read_connections_when_theirs_cannot_be_reopened()
    {
        await using var store = await _engine.OpenPostgresAsync(TimeProvider.System);
        var lost = await _engine.QueryAsync(
            "SELECT pid FROM pg_stat_activity WHERE datname = current_database() AND query LIKE '%commit_token%' "
            + "AND application_name LIKE 'mailcluster/%'");
        Assert.Equal(2, lost.Length);
        var alice = await store.AddUserAsync();
        var listening = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        store.Quotas.Changed += () => listening.TrySetResult();
        _proxy.RefusesConnections = true;

        await _engine.ExecuteAsync(
            $"SELECT pg_terminate_backend({lost[0]}, 9000), pg_terminate_backend({lost[1]}, 9000)");

        await store.DeliverAsync(alice, 1);
        await listening.Task.WaitAsync(TimeSpan.FromMinutes(1), Token);
        Assert.Equal((long[])[1], await store.NumbersAsync(alice));
        Assert.Null(store.Fault);
    }

    [Fact]
    public async Task Lookups_keep_their_settings_on_a_spare_connection_and_no_other_borrower_gets_them()
    {
        await using var source = (await OpenAsync(await _engine.ConnectionAsync()))
            .CreateSource("test", settings => settings.Pooling = false);
        using var pool = new ConnectionPool(source, 2, 2);
        await pool.RenewAsync(TimeSpan.MaxValue, Token);

        (await pool.RentAsync(isLookup: true, Token)).Dispose();
        Assert.Equal("on off", await BorrowBothAsync(false, true));
        Assert.Equal("on on", await BorrowBothAsync(false, false));

        async Task<string> BorrowBothAsync(bool isFirstLookup, bool isSecondLookup)
        {
            using var first = await pool.RentAsync(isFirstLookup, Token);
            using var second = await pool.RentAsync(isSecondLookup, Token);
            return await Sql.ScalarAsync<string>(first.Connection, "SHOW enable_seqscan", Token) + " "
                + await Sql.ScalarAsync<string>(second.Connection, "SHOW enable_seqscan", Token);
        }
    }

    [Fact]
    public async Task A_pool_grows_only_for_callers_that_have_waited()
    {
        await using var source = (await OpenAsync(_proxy.Through(await _engine.ConnectionAsync())))
            .CreateSource("test", settings => settings.Pooling = false);
        using var patient = new ConnectionPool(source, 9) { Growth = GrowthAfter(TimeSpan.FromHours(1)) };
        using var eager = new ConnectionPool(source, 9) { Growth = GrowthAfter(TimeSpan.FromMilliseconds(1)) };
        var before = _proxy.Connections;

        await Task.WhenAll(Enumerable.Range(0, 9).Select(async _ => (await patient.RentAsync(Token)).Dispose()));
        var held = await Task.WhenAll(Enumerable.Range(0, 3).Select(_ => eager.RentAsync(Token).AsTask()));

        Assert.Equal(before + 1 + 3, _proxy.Connections);
        Array.ForEach(held, loan => loan.Dispose());

        static PoolGrowth GrowthAfter(TimeSpan delay) =>
            new(delay, new(static () => TimeSpan.Zero, TimeProvider.System), TimeProvider.System);
    }

    [Fact]
    public async Task A_pool_does_not_grow_while_the_node_lacks_CPU_time_and_grows_once_it_has_some()
    {
        await using var source = (await OpenAsync(_proxy.Through(await _engine.ConnectionAsync())))
            .CreateSource("test", settings => settings.Pooling = false);
        var clock = new SteppingClock();
        var demand = TimeSpan.Zero;
        var readings = 0;
        var busyReadingsOver = new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously);
        var cpu = new CpuShortage(ReadDemand, clock);

        // The time of the growth rule does not pass, so no loan counts as long.
        using var pool = new ConnectionPool(source, 2) { Growth = new(TimeSpan.Zero, cpu, new SteppingClock()) };
        using var held = await pool.RentAsync(Token);
        var before = _proxy.Connections;
        clock.Step = TimeSpan.FromMilliseconds(100);

        using var second = await pool.RentAsync(Token);

        Assert.True(busyReadingsOver.Task.IsCompleted, $"The pool grew after {readings} readings.");
        Assert.Equal(before, await busyReadingsOver.Task);
        Assert.Equal(before + 1, _proxy.Connections);

        TimeSpan ReadDemand()
        {
            if (++readings > 10)
            {
                busyReadingsOver.TrySetResult(_proxy.Connections);
                return demand;
            }

            return demand += TimeSpan.FromHours(1);
        }
    }

    [Fact]
    public async Task Waiting_for_the_queue_ends_when_the_earlier_callers_are_served_or_the_pool_stalls()
    {
        await using var source = (await OpenAsync(await _engine.ConnectionAsync()))
            .CreateSource("test", settings => settings.Pooling = false);
        using var pool = new ConnectionPool(source, 1);
        var held = await pool.RentAsync(Token);
        Assert.True(pool.WaitForQueueAsync(TimeSpan.FromHours(1)).IsCompleted);

        var earlier = pool.RentAsync(Token).AsTask();
        var turn = pool.WaitForQueueAsync(TimeSpan.FromHours(1));
        var later = pool.RentAsync(Token).AsTask();
        await pool.WaitForQueueAsync(stall: TimeSpan.FromMilliseconds(50));
        Assert.False(turn.IsCompleted);

        held.Dispose();
        await turn;
        Assert.False(later.IsCompleted);
        (await earlier).Dispose();
        (await later).Dispose();
    }

    [Fact]
    public async Task A_health_check_that_times_out_at_once_does_not_make_the_database_unavailable()
    {
        await using var source = (await OpenAsync(await _engine.ConnectionAsync()))
            .CreateSource("test", settings => settings.Pooling = false);
        var availability = new Availability(TimeProvider.System, NullLogger.Instance);
        var wasUnreachable = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        var checks = 0;
        await using var feed = new ChangeFeed(
            source, "test", availability, new() { Silence = TimeSpan.FromMinutes(1) },
            (_, _) => ++checks switch
            {
                1 => Task.CompletedTask,
                2 => Task.FromException(new NpgsqlException("The timer fired.", new TimeoutException())),
                _ => Task.FromResult(wasUnreachable.TrySetResult(availability.IsUnreachable)),
            },
            NullLogger.Instance);

        await feed.StartAsync();

        Assert.False(await wasUnreachable.Task);
    }

    [Fact]
    public async Task A_failed_transaction_does_not_reach_the_next_borrower()
    {
        await using var store = await _engine.OpenPostgresAsync(TimeProvider.System);
        await Assert.ThrowsAsync<StoreUnavailableException>(() => ReadAsync(store, "BEGIN; SELECT 1 / 0"));
        await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => ReadAsync(store, "SELECT 1")));
    }

    [Fact]
    public async Task Searches_of_one_tenant_leave_connections_to_other_searches_and_all_leave_some_to_mail()
    {
        await using var store = await _engine.OpenPostgresAsync(TimeProvider.System);
        var release = new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously);
        var searches = Enumerable.Range(0, 30).Select(_ => SearchAsync(new(1), release.Task)).ToList();

        await SearchAsync(new(2), Task.FromResult(0)).WaitAsync(TimeSpan.FromMinutes(1), Token);
        searches.AddRange(Enumerable.Range(2, 30).Select(tenant => SearchAsync(new(tenant), release.Task)));
        await ReadAsync(store, "SELECT 1").WaitAsync(TimeSpan.FromMinutes(1), Token);

        release.SetResult(0);
        await Task.WhenAll(searches);

        async Task SearchAsync(TenantId tenant, Task<int> end)
        {
            using var share = new BulkReads(tenant);
            await store.Engine.ReadAsync(_ => new ValueTask<int>(end), Token);
        }
    }

    [Theory]
    [InlineData("*:*:*:*:hush")]
    [InlineData("hush")]
    [InlineData("")]
    [InlineData(null)]
    public async Task A_wrong_password_file_is_reported_until_it_is_corrected(string? wrong)
    {
        var (file, right) = (Path.GetTempFileName(), $"127.0.0.1:*:*:*:{PostgresServer.Password}\n");
        await File.WriteAllTextAsync(file, right, Token);
        var database = await OpenAsync(
            new NpgsqlConnectionStringBuilder(await _engine.ConnectionAsync()) { Password = null, Passfile = file }
                .ConnectionString);
        await using var source = database.CreateSource("test", settings => settings.Pooling = false);
        using var pool = new ConnectionPool(source, 1);
        File.Delete(file);
        await (wrong is null ? Task.CompletedTask : File.WriteAllTextAsync(file, wrong, Token));

        await Assert.ThrowsAnyAsync<NpgsqlException>(() => pool.RentAsync(Token).AsTask());
        Assert.True(database.Login.IsRefused);
        Assert.DoesNotContain("hush", _engine.Log.ToString(), StringComparison.Ordinal);

        await File.WriteAllTextAsync(file, right, Token);
        (await pool.RentAsync(Token)).Dispose();
        Assert.Null(database.Login.Warning);
        File.Delete(file);
    }

    private static Task<int> ReadAsync(PostgresMailStore store, string sql) =>
        store.Engine.ReadAsync(session => session.RunAsync(sql), Token).AsTask();

    private Task<PostgresDatabase> OpenAsync(string connection) =>
        PostgresDatabase.OpenAsync(connection, TimeProvider.System, _engine.Log, Token);

    /// <summary>Advances by one step each time that it is read.</summary>
    private sealed class SteppingClock : TimeProvider
    {
        private long _ticks;

        public TimeSpan Step { get; set; }

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Interlocked.Add(ref _ticks, Step.Ticks);
    }
}
