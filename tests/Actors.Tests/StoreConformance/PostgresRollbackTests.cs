using MailCluster.Actors.Jobs;
using MailCluster.Actors.Storage;
using MailCluster.Storage;
using MailCluster.Storage.History;
using MailCluster.Storage.Offline;
using MailCluster.Storage.Postgres;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance;

/// <summary>Lost commits stop every node until the restore is accepted (I4).</summary>
public sealed class PostgresRollbackTests : IDisposable
{
    private const string LoseCommits = "UPDATE commit_token SET token = 0";
    private const string AnyWrite = "INSERT INTO acme_order VALUES ('test', 1)";
    private const string EndLeases = "UPDATE node SET lease_until = clock_timestamp()";

    private readonly PostgresEngine _engine = new();
    private readonly string _root = Directory.CreateTempSubdirectory("mailcluster-rollback-").FullName;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _engine.Dispose();
        Directory.Delete(_root, recursive: true);
    }

    [Fact]
    public async Task An_idle_peer_finds_the_lost_commits_of_a_dead_node_and_no_node_starts_until_they_are_accepted()
    {
        await CommitAndStopAsync();
        await using (var peer = await OpenAsync("b"))
        {
            await _engine.ExecuteAsync(LoseCommits);
            await PostgresFenceTests.WaitAsync(() => Task.FromResult(peer.IsSetBack));
        }

        await AssertRefusedAsync("c", "lost commits");
        await _engine.ExecuteAsync(EndLeases);
        await AcceptAsync();
        await using var after = await OpenAsync("b");
        Assert.Equal(CommitOutcome.Committed, await after.CommitAsync(after.Body("x")));
    }

    [Theory]
    [InlineData("directory")]
    [InlineData("setting")]
    [InlineData("index")]
    public async Task A_lost_change_is_noticed_without_any_mail_and_the_next_change_does_not_hide_it(string kind)
    {
        await using var store = await OpenAsync("a");
        await ChangeAsync();

        await _engine.ExecuteAsync(LoseCommits);

        await Assert.ThrowsAsync<StoreUnavailableException>(ChangeAsync);
        await PostgresFenceTests.WaitAsync(() => Task.FromResult(store.IsSetBack));

        Task ChangeAsync() => kind switch
        {
            "directory" => store.Engine.ChangeAsync(DirectoryScope.Host, WriteRow, _ => default, Token),
            "setting" => store.Engine.WriteAsync(WriteRow, Token),
            _ => store.Engine.InsertIfChangedAsync(AnyWrite, []),
        };
    }

    [Fact]
    public async Task A_node_notices_at_its_start_that_a_change_of_its_last_run_is_lost()
    {
        for (var run = 0; run < 2; run++)
        {
            await using var store = await OpenAsync("a");
            await store.Engine.WriteAsync(WriteRow, Token);
        }

        await _engine.ExecuteAsync("UPDATE commit_token SET token = token - 1 WHERE token > 0");

        await AssertRefusedAsync("a", "lost commits");
    }

    [Fact]
    public async Task Jobs_bookkeeping_and_transactions_that_change_nothing_raise_no_token()
    {
        await using var store = await OpenAsync("a");
        var written = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var job = new Job("test", JobScope.Cluster, TimeSpan.FromHours(1), async (_, stop) =>
        {
            await store.Engine.WriteAsync(WriteRow, stop);
            written.SetResult();
            return JobStep.Done;
        })
        {
            FirstDelay = TimeSpan.Zero,
        };

        await using var jobs = new JobRunner(TimeProvider.System, _engine.Log, store.JobStore).Start([job]);
        await written.Task;
        await store.Engine.WriteBookkeepingAsync(WriteRow, Token);
        await store.Engine.WriteAsync(session => session.RunAsync("DELETE FROM alias"), Token);

        Assert.Empty(await _engine.QueryAsync("SELECT lane FROM commit_token WHERE token > 0"));
    }

    [Fact]
    public async Task A_change_does_not_wait_for_the_commit_of_another()
    {
        await using var store = await OpenAsync("a");
        await _engine.ExecuteAsync("""
            CREATE FUNCTION stall() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(25); RETURN NULL; END';
            CREATE CONSTRAINT TRIGGER stall AFTER UPDATE ON junk_model INITIALLY DEFERRED
            FOR EACH ROW EXECUTE FUNCTION stall()
            """);
        const string Stalled = "FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'PgSleep'";
        var slow = store.Engine.WriteAsync(session => session.RunAsync("UPDATE junk_model SET version = 1"), Token);
        await PostgresFenceTests.WaitAsync(async () => await _engine.ExecuteAsync($"SELECT 1 {Stalled}") is 1);

        await store.Engine.WriteAsync(WriteRow, Token);

        Assert.Equal(true, await _engine.ExecuteAsync($"SELECT pg_cancel_backend(pid) {Stalled}"));
        await Assert.ThrowsAsync<StoreUnavailableException>(() => slow);
        Assert.Equal(["1"], await _engine.QueryAsync("SELECT sum(token) FROM commit_token"));
    }

    [Fact]
    public async Task A_starting_node_stops_its_peers_but_doctor_does_not()
    {
        await CommitAndStopAsync();
        await _engine.ExecuteAsync(LoseCommits);
        await using var peer = await OpenAsync("b");
        await using var doctor = await PostgresInspection.OpenAsync(
            await _engine.ConnectionAsync(), "a", Path.Combine(_root, "a"), TimeProvider.System, Token);

        Assert.NotNull(await doctor.FindRollbackAsync(Token));
        Assert.Equal(CommitOutcome.Committed, await peer.CommitAsync(peer.Body("x")));
        await AssertRefusedAsync("a", "lost commits");

        Assert.Equal(CommitOutcome.StoreFailed, await peer.CommitAsync(peer.Body("x")));
        await PostgresFenceTests.WaitAsync(() => Task.FromResult(peer.IsSetBack));
        Assert.Contains("Node a reports", peer.Fault, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_node_that_was_paused_during_an_accepted_restore_stops_only_itself()
    {
        await using var paused = await OpenAsync("a");
        await paused.DeliverAsync(await paused.AddUserAsync(), 1);
        await _engine.ExecuteAsync(EndLeases);
        await AcceptAsync();
        await _engine.ExecuteAsync(LoseCommits);

        await PostgresFenceTests.WaitAsync(() => Task.FromResult(paused.IsSetBack));
        Assert.Empty(await _engine.QueryAsync(RollbackWatch.ReadFinding));
    }

    [Fact]
    public async Task An_interrupted_acceptance_keeps_nodes_out_and_continues_where_it_stopped()
    {
        const int Last = RestoredCounters.MailboxesPerStep + 1;
        await _engine.ExecuteAsync($"""
            INSERT INTO mailbox (id, tenant, next_uidvalidity) SELECT generate_series(1, {Last}), 1, 4000000001;
            INSERT INTO folder (mailbox, id, name, uidvalidity)
                SELECT id, n, 'f' || n, 4000000000 FROM mailbox, generate_series(1, 2) n;
            UPDATE schema_version SET applied = applied - 100000;
            ALTER TABLE mailbox ADD CONSTRAINT interrupt CHECK (id < {Last} OR last_number = 0);
            """);
        await Assert.ThrowsAsync<StoreOpenException>(AcceptAsync);
        await AssertRefusedAsync("a", "partly accepted");
        var first = await _engine.QueryAsync("SELECT uidvalidity FROM folder WHERE uidvalidity > 4000000100 "
            + "AND mailbox = 1 ORDER BY id");
        await _engine.ExecuteAsync("ALTER TABLE mailbox DROP CONSTRAINT interrupt");

        Assert.Equal(Last, await AcceptAsync());

        Assert.Equal(2, first.Length);
        Assert.Equal(first, await _engine.QueryAsync("SELECT DISTINCT uidvalidity FROM folder ORDER BY 1"));
        await using var store = await OpenAsync("a");
        Assert.True(store.Bodies.NextId().Value > 1L << 40);
    }

    private static ValueTask<int> WriteRow(ISqlSession session) => session.RunAsync(AnyWrite);

    private async Task CommitAndStopAsync()
    {
        await using var store = await OpenAsync("a");
        await store.DeliverAsync(await store.AddUserAsync(), 1);
    }

    private async Task AssertRefusedAsync(string node, string reason) => Assert.Contains(
        reason, (await Assert.ThrowsAsync<StoreOpenException>(() => OpenAsync(node))).Message,
        StringComparison.Ordinal);

    private async Task<PostgresMailStore> OpenAsync(string node)
    {
        var database = await PostgresDatabase.OpenAsync(
            await _engine.ConnectionAsync(), TimeProvider.System, NullLoggerFactory.Instance, Token);
        var history = await PostgresHistory.CheckAsync(
            database, node, Path.Combine(_root, node), NullLoggerFactory.Instance, Token);
        var store = await _engine.OpenPostgresAsync(TimeProvider.System, node);
        store.Remember(history);
        return store;
    }

    private async Task<long> AcceptAsync() =>
        await PostgresHistory.AcceptAsync(await _engine.ConnectionAsync(), _root, TimeProvider.System, Token);
}
