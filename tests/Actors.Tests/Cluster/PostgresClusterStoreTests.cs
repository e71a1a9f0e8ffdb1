using System.Collections.Immutable;
using System.Globalization;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tests.StoreConformance;
using MailCluster.Shared.Cluster;
using MailCluster.Storage.Postgres;
using MailCluster.Storage.Postgres.Cluster;
using Microsoft.Extensions.Logging.Abstractions;
using Npgsql;
using Xunit;

namespace MailCluster.Actors.Tests.Cluster;

/// <summary>
/// Tests each rule of the cluster design on a real server. Tests set times in the table instead of waiting.
/// </summary>
public sealed class PostgresClusterStoreTests : IAsyncLifetime
{
    private const int Wire = WireFrames.Version;

    private const string Waits =
        "SELECT EXISTS (SELECT FROM pg_locks l JOIN pg_database d ON d.oid = l.database "
        + "WHERE d.datname = current_database() AND l.locktype = 'advisory' AND NOT l.granted "
        + "AND l.classid = 1296651591)";

    private static readonly TimeSpan s_lease = TimeSpan.FromMinutes(10);
    private static readonly CancellationToken s_none = CancellationToken.None;

    private readonly PostgresEngine _engine = new();
    private readonly List<PostgresClusterStore> _stores = [];
    private PostgresDatabase _database = null!;

    public async ValueTask InitializeAsync() => _database = await PostgresDatabase.OpenAsync(
        await _engine.ConnectionAsync(), TimeProvider.System, NullLoggerFactory.Instance, s_none);

    public async ValueTask DisposeAsync()
    {
        foreach (var store in _stores)
        {
            await store.DisposeAsync();
        }

        _engine.Dispose();
    }

    [Fact]
    public async Task A_join_deletes_the_old_receipts_of_nodes_that_are_gone()
    {
        var store = Connect();
        await JoinAsync(store, "a");
        await _engine.ExecuteAsync(
            "INSERT INTO write_receipt (incarnation, slot, sequence, written) VALUES (-1, 1, 1, now()), "
            + "(-1, 2, 1, '2020-01-01'), ((SELECT incarnation FROM node), 3, 1, '2020-01-01')");

        await JoinAsync(store, "b");

        Assert.Equal(["1", "3"], await _engine.QueryAsync("SELECT slot::text FROM write_receipt ORDER BY 1"));
    }

    [Fact]
    public async Task A_lease_is_counted_on_the_databases_clock_from_when_it_is_renewed()
    {
        var store = Connect();
        var node = await JoinAsync(store, "a");
        Assert.InRange((await RowAsync(store, node)).LeaseLeft, TimeSpan.FromMilliseconds(1), s_lease);
        await ExpireAsync(node);
        Assert.InRange(
            (await RowAsync(store, node)).LeaseLeft, TimeSpan.FromHours(-3), TimeSpan.FromSeconds(-1));
        Assert.Equal(RenewAnswer.Renewed, await store.RenewAsync(node, s_lease, s_none));
        Assert.InRange((await RowAsync(store, node)).LeaseLeft, TimeSpan.FromMilliseconds(1), s_lease);
    }

    [Theory]
    [InlineData(NodeState.Draining, true)]
    [InlineData(NodeState.Up, false)]
    public async Task Only_a_drained_node_has_left_and_it_can_join_again(NodeState before, bool hasLeft)
    {
        var store = Connect();
        var node = await JoinAsync(store, "a");
        await store.SetStateAsync(node, before, s_none);
        await store.SetStateAsync(node, NodeState.Down, s_none);

        Assert.Equal(hasLeft, (await RowAsync(store, node)).HasLeft);
        Assert.False((await RowAsync(store, await JoinAsync(store, "a"))).HasLeft);
    }

    [Fact]
    public async Task A_node_row_stores_its_details_and_its_state_only_advances()
    {
        var store = Connect();
        var answer = await store.JoinAsync(new("Mail1.Example", "10.0.0.1:7000", "1.2.3", Wire), s_lease, s_none);
        var row = await RowAsync(store, answer.Peer!.Value);
        Assert.Equal(
            ("Mail1.Example", "10.0.0.1:7000", "1.2.3", Wire, NodeState.Joining),
            (row.Name, row.Address, row.Version, row.WireVersion, row.State));
        Assert.True(await store.SetStateAsync(row.Peer, NodeState.Up, s_none));
        Assert.True(await store.SetStateAsync(row.Peer, NodeState.Draining, s_none));
        Assert.True(await store.SetStateAsync(row.Peer, NodeState.Up, s_none));
        Assert.Equal(NodeState.Draining, (await RowAsync(store, row.Peer)).State);
        Assert.True(await store.SetStateAsync(row.Peer, NodeState.Down, s_none));
        Assert.False(await store.SetStateAsync(row.Peer, NodeState.Up, s_none));
        Assert.Equal(RenewAnswer.Lost, await store.RenewAsync(row.Peer, s_lease, s_none));
    }

    [Fact]
    public async Task A_name_is_refused_while_its_lease_is_alive_and_taken_over_by_a_later_incarnation_after_that()
    {
        var store = Connect();
        var first = await JoinAsync(store, "a");
        var refused = await store.JoinAsync(new("A", "10.0.0.2:7000", "1", Wire), s_lease, s_none);
        Assert.Null(refused.Peer);
        Assert.Contains("a:7000", refused.Refusal, StringComparison.Ordinal);
        await ExpireAsync(first);
        var second = await JoinAsync(store, "a");
        Assert.Equal(first.Id, second.Id);
        Assert.True(second.Incarnation.Value > first.Incarnation.Value);
        Assert.Equal(RenewAnswer.Lost, await store.RenewAsync(first, s_lease, s_none));
        Assert.False(await store.SetStateAsync(first, NodeState.Up, s_none));
    }

    [Fact]
    public async Task Only_one_concurrent_join_under_the_same_name_succeeds()
    {
        var joins = await Task.WhenAll(Enumerable.Range(0, 6).Select(_ => Connect()).Select(
            store => store.JoinAsync(new("a", "a:7000", "1", Wire), s_lease, s_none)));
        Assert.Single(joins, join => join.Peer is not null);
        Assert.Equal(5, joins.Count(join => join.Refusal is not null));
    }

    [Fact]
    public async Task A_node_that_left_may_come_back_at_once()
    {
        var store = Connect();
        var first = await JoinAsync(store, "a");
        Assert.True(await store.SetStateAsync(first, NodeState.Down, s_none));
        Assert.True((await JoinAsync(store, "a")).Incarnation.Value > first.Incarnation.Value);
    }

    [Fact]
    public async Task A_shard_group_is_acquired_whole_by_one_node_and_freed_on_release()
    {
        var store = Connect();
        var (a, b) = (await JoinAsync(store, "a"), await JoinAsync(store, "b"));
        var taken = await store.TakeAsync(a, [new(0), new(127)], s_none);
        Assert.Equal(16, taken.Length);
        Assert.All(taken, row => Assert.Equal((a, 1L), (row.Owner!.Value, row.Epoch)));
        Assert.Equal(
            [new ShardGroup(0), new ShardGroup(127)], taken.Select(row => ShardGroup.Of(row.Shard)).Distinct().Order(
                Comparer<ShardGroup>.Create((one, other) => one.Number.CompareTo(other.Number))));

        // A retry after a lost reply gets the same rows. Another node gets none, even if the group is partly free.
        Assert.Equal(taken.Order(ByShard), (await store.TakeAsync(a, [new(0), new(127)], s_none)).Order(ByShard));
        Assert.Empty(await store.TakeAsync(b, [new(0)], s_none));
        await store.ReleaseAsync(a, [new(Shard(3), 1)], s_none);
        Assert.Empty(await store.TakeAsync(b, [new(0)], s_none));

        // A late release with an outdated epoch has no effect.
        Assert.Empty(await store.ReleaseAsync(a, [new(Shard(3), 1)], s_none));
        int[] numbers = [0, 1, 2, 4, 5, 6, 7];
        var rest = numbers.Select(number => new ShardEpoch(Shard(number), 1));
        var freed = await store.ReleaseAsync(a, [.. rest], s_none);
        Assert.All(freed, row => Assert.Equal((null, 2L), (row.Owner, row.Epoch)));
        var next = await store.TakeAsync(b, [new(0)], s_none);
        Assert.All(next, row => Assert.Equal((b, 3L), (row.Owner!.Value, row.Epoch)));
        await ExpireAsync(a);
        Assert.Empty(await store.TakeAsync(a, [new(5)], s_none));
    }

    [Fact]
    public async Task Only_one_of_several_concurrent_first_nodes_founds_the_cluster()
    {
        var store = Connect();
        var nodes = new List<NodePeer>();
        foreach (var name in (string[])["a", "b", "c", "d"])
        {
            nodes.Add(await JoinAsync(store, name));
        }

        var founded = await Task.WhenAll(nodes.Select(node => Connect().FoundAsync(node, s_none)));
        Assert.Single(founded, isFirst => isFirst);
        var founder = nodes[Array.IndexOf(founded, true)];
        Assert.Equal(NodeState.Up, (await RowAsync(store, founder)).State);
        Assert.True(await store.FoundAsync(founder, s_none)); // a retry after a lost reply
        await ExpireAsync(founder);
        Assert.True(await store.FoundAsync(nodes.First(node => node != founder), s_none));
    }

    [Fact]
    public async Task Unreachable_peers_stay_in_a_nodes_row_until_it_rejoins()
    {
        var store = Connect();
        var node = await JoinAsync(store, "a");
        Assert.True(await store.ReportAsync(node, [new(7), new(9)], s_none));
        Assert.Equal([new NodeId(7), new NodeId(9)], (await RowAsync(store, node)).Unreached);
        await ExpireAsync(node);
        Assert.Empty((await RowAsync(store, await JoinAsync(store, "a"))).Unreached);
        Assert.False(await store.ReportAsync(node, [], s_none));
    }

    [Fact]
    public async Task Old_version_nodes_block_the_migration_and_cannot_rejoin_after_it()
    {
        await _engine.RewindAsync("akka");
        await _engine.JoinAsync("old", wireVersion: 1);
        var refused = await Assert.ThrowsAsync<OldNodesException>(OpenAsync);
        Assert.Contains("old", refused.Message, StringComparison.Ordinal);
        Assert.Equal(7, await _engine.ExecuteAsync("SELECT max(version) FROM schema_version"));

        await _engine.ExecuteAsync("UPDATE node SET lease_until = clock_timestamp()");
        Assert.Equal(PostgresMigrator.NewestVersion - 7, (await OpenAsync()).Migrations);
        Assert.Equal(
            PostgresMigrator.NewestVersion, await _engine.ExecuteAsync("SELECT max(version) FROM schema_version"));

        // This is what the previous version writes when it joins or rejoins.
        var late = await Assert.ThrowsAsync<StoreUnavailableException>(
            () => Connect().JoinAsync(new("old", "old:7000", "0", 2), s_lease, s_none));
        Assert.Contains("needs MailCluster 0.10 or newer", late.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_node_of_0_8_beside_nodes_of_0_9_blocks_the_migration_and_cannot_renew_after_it()
    {
        await RewindToUnfinishedUpgradeAsync();
        var old = await _engine.JoinAsync("old", wireVersion: 5);
        await _engine.JoinAsync("newer", wireVersion: 6);

        var refused = await Assert.ThrowsAsync<OldNodesException>(OpenAsync);
        Assert.Contains(": old (test). This version needs 0.9.0", refused.Message, StringComparison.Ordinal);
        Assert.Equal(100, await _engine.ExecuteAsync("SELECT max(version) FROM schema_pending"));
        Assert.Equal(88, await _engine.ExecuteAsync("SELECT max(version) FROM schema_version"));

        await ExpireAsync(old);
        await OpenAsync();
        var store = Connect();
        var late = await Assert.ThrowsAsync<StoreUnavailableException>(() => store.RenewAsync(old, s_lease, s_none));
        Assert.Contains("needs MailCluster 0.9 or newer", late.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_finish_of_an_earlier_upgrade_waits_for_a_renewal_of_0_8_and_then_sees_that_node()
    {
        await RewindToUnfinishedUpgradeAsync();
        await ExpireAsync(await _engine.JoinAsync("old", wireVersion: 5));
        await using var renewal =
            await HeldLock.TakeAsync(_engine, "UPDATE node SET lease_until = now() + interval '1 hour'");

        var opening = OpenAsync();
        await renewal.WaitUntilBlockingAsync(opening);
        await renewal.CommitAsync();

        await Assert.ThrowsAsync<OldNodesException>(() => opening);
        Assert.Equal(88, await _engine.ExecuteAsync("SELECT max(version) FROM schema_version"));
    }

    [Fact]
    public async Task Only_unowned_shards_are_assigned()
    {
        var store = Connect();
        var (a, b) = (await JoinAsync(store, "a"), await JoinAsync(store, "b"));
        var before = await store.ReadAsync(s_none);
        Assert.Equal(1024, before.Shards.Length);
        Assert.All(before.Shards, row => Assert.Equal((null, 0L), (row.Owner, row.Epoch)));
        Assert.Equal(8, (await store.TakeAsync(a, [new(0)], s_none)).Length);
        Assert.Equal(8, (await store.TakeAsync(b, [new(0), new(1)], s_none)).Length);
        var after = await store.ReadAsync(s_none);
        Assert.Equal([a, b], after.Shards.Take(16).Select(row => row.Owner!.Value).Distinct());
        Assert.All(after.Shards.Take(16), row => Assert.Equal(1, row.Epoch));
        Assert.True(after.Version > before.Version);
        Assert.Equal(after.Shards, (await Connect().ReadAsync(s_none)).Shards);
        Assert.Equal(after.Shards, (await store.ReadAsync(s_none)).Shards);
    }

    [Fact]
    public async Task A_hand_over_waits_for_the_owners_commit_that_is_under_way()
    {
        var store = Connect();
        var (a, b) = (await JoinAsync(store, "a"), await JoinAsync(store, "b"));
        await store.TakeAsync(a, [new(0)], s_none);
        await using var commit = await BackendAsync(a);
        await RunAsync(commit, $"BEGIN; SELECT pg_advisory_xact_lock_shared(1296651591, {a.Id.Value})");
        var release = store.ReleaseAsync(a, Group(0, epoch: 1), s_none);
        await UntilAsync(Waits);
        Assert.False(release.IsCompleted);
        Assert.Empty(await store.TakeAsync(b, [new(0)], s_none));
        await RunAsync(commit, "COMMIT");
        Assert.Equal(8, (await release).Length);
        Assert.Equal(8, (await store.TakeAsync(b, [new(0)], s_none)).Length);
    }

    [Fact]
    public async Task A_claim_is_refused_while_the_lease_is_valid_or_renewed()
    {
        var store = Connect();
        var (a, b) = (await JoinAsync(store, "a"), await JoinAsync(store, "b"));
        await store.TakeAsync(b, [new(0)], s_none);
        await using var backend = await BackendAsync(b);
        Assert.False(await store.ClaimAsync(a, b, s_none));
        await ExpireAsync(b);
        await store.RenewAsync(b, s_lease, s_none);
        Assert.False(await store.ClaimAsync(a, b, s_none));
        Assert.Equal(b, (await store.ReadAsync(s_none)).Shards[0].Owner);
        await RunAsync(backend, "SELECT 1");
    }

    [Fact]
    public async Task A_claim_terminates_the_dead_nodes_backends_and_frees_its_shards_with_a_higher_epoch()
    {
        var store = Connect();
        var (a, b, c) = (await JoinAsync(store, "a"), await JoinAsync(store, "b"), await JoinAsync(store, "c"));
        await store.TakeAsync(b, [new(0), new(5)], s_none);
        await store.TakeAsync(c, [new(1)], s_none);
        await using var backend = await BackendAsync(b);
        await ExpireAsync(b);
        await using var other = await BackendAsync(c);
        var changes = 0;
        var watcher = Connect();
        watcher.Changed += () => Interlocked.Increment(ref changes);
        Assert.True(await store.ClaimAsync(a, b, s_none));
        var table = await store.ReadAsync(s_none);
        Assert.Equal([null, c, null], GroupsOf(table, 0, 1, 5).Select(row => row.Owner));
        Assert.Equal([2, 1, 2], GroupsOf(table, 0, 1, 5).Select(row => row.Epoch));
        Assert.Equal(NodeState.Down, table.Nodes.Single(node => node.Id == b.Id).State);
        Assert.Equal(RenewAnswer.Lost, await store.RenewAsync(b, s_lease, s_none));
        await Assert.ThrowsAnyAsync<NpgsqlException>(() => RunAsync(backend, "SELECT 1"));
        await RunAsync(other, "SELECT 1");
        Assert.False(await store.ClaimAsync(a, b, s_none));
        await PollAsync(() => Volatile.Read(ref changes) > 0);
    }

    [Fact]
    public async Task An_earlier_incarnations_shards_are_claimed_although_the_name_is_alive_again()
    {
        var store = Connect();
        var first = await JoinAsync(store, "a");
        await store.TakeAsync(first, [new(0)], s_none);
        await ExpireAsync(first);
        var second = await JoinAsync(store, "a");
        Assert.Equal(first, (await store.ReadAsync(s_none)).Shards[0].Owner);
        Assert.True(await store.ClaimAsync(second, first, s_none));
        Assert.Equal(new ShardRow(Shard(0), null, 2), (await store.ReadAsync(s_none)).Shards[0]);
        Assert.Equal(RenewAnswer.Renewed, await store.RenewAsync(second, s_lease, s_none));
    }

    [Fact]
    public async Task Only_one_concurrent_claim_succeeds()
    {
        var store = Connect();
        var dead = await JoinAsync(store, "dead");
        var claimers = new List<(PostgresClusterStore Store, NodePeer Peer)>();
        for (var i = 0; i < 5; i++)
        {
            var own = Connect();
            claimers.Add((own, await JoinAsync(own, $"n{i}")));
        }

        await store.TakeAsync(dead, [.. Enumerable.Range(0, 12).Select(n => new ShardGroup(n))], s_none);
        await ExpireAsync(dead);
        var claims = await Task.WhenAll(
            claimers.Select(claimer => claimer.Store.ClaimAsync(claimer.Peer, dead, s_none)));
        Assert.Single(claims, won => won);
        Assert.All(
            (await store.ReadAsync(s_none)).Shards.Take(96),
            row => Assert.Equal((null, 2L), (row.Owner, row.Epoch)));
    }

    [Fact]
    public async Task A_paused_process_loses_its_open_transaction_and_writes_nothing_on_resume()
    {
        var store = Connect();
        var (a, b) = (await JoinAsync(store, "a"), await JoinAsync(store, "b"));
        await store.TakeAsync(b, [new(0)], s_none);
        await _engine.ExecuteAsync("CREATE TABLE written (what text); GRANT ALL ON written TO mailcluster");
        using var owner = new StoppableClient(
            await _engine.ConnectionAsync(), PostgresMailStore.ApplicationName(b));
        await owner.SayAsync(
            $"BEGIN; SELECT pg_advisory_xact_lock_shared(1296651591, {b.Id.Value}); "
            + "INSERT INTO written VALUES ('late');");
        owner.Stop();
        await ExpireAsync(b);
        Assert.True(await store.ClaimAsync(a, b, s_none));
        owner.Continue();
        await owner.EndAsync("COMMIT;");
        Assert.Equal(0L, await _engine.ExecuteAsync("SELECT count(*) FROM written"));
        Assert.Null((await store.ReadAsync(s_none)).Shards[0].Owner);
    }

    [Fact]
    public async Task A_claim_waits_for_a_commit_that_it_cannot_terminate()
    {
        var store = Connect();
        var (a, b) = (await JoinAsync(store, "a"), await JoinAsync(store, "b"));
        await store.TakeAsync(b, [new(0)], s_none);
        await using var commit = await BackendAsync(new NodePeer(b.Id, new(b.Incarnation.Value + 1000)));
        await RunAsync(commit, $"BEGIN; SELECT pg_advisory_xact_lock_shared(1296651591, {b.Id.Value})");
        await ExpireAsync(b);
        var claim = store.ClaimAsync(a, b, s_none);
        await UntilAsync(Waits);
        Assert.Equal(b, (await store.ReadAsync(s_none)).Shards[0].Owner);
        await RunAsync(commit, "COMMIT");
        Assert.True(await claim);
    }

    [Fact]
    public async Task A_blocked_claim_times_out_as_store_unavailable()
    {
        var store = Connect(TimeSpan.FromSeconds(1));
        var (a, b) = (await JoinAsync(store, "a"), await JoinAsync(store, "b"));
        await using var commit = await BackendAsync(new NodePeer(b.Id, new(b.Incarnation.Value + 1000)));
        await RunAsync(commit, $"BEGIN; SELECT pg_advisory_xact_lock_shared(1296651591, {b.Id.Value})");
        await ExpireAsync(b);
        await Assert.ThrowsAsync<StoreUnavailableException>(() => store.ClaimAsync(a, b, s_none));
        Assert.Equal(NodeState.Joining, (await RowAsync(store, b)).State);
    }

    [Fact]
    public async Task After_a_claim_the_mail_stores_check_refuses_the_dead_incarnation()
    {
        var store = Connect();
        var (a, b) = (await JoinAsync(store, "a"), await JoinAsync(store, "b"));
        await store.TakeAsync(b, [new(0)], s_none);
        await using var late = await BackendAsync(b);
        await CheckFenceAsync(late, b, new(Shard(0), 1));
        await ExpireAsync(b);
        Assert.True(await store.ClaimAsync(a, b, s_none));
        await store.TakeAsync(a, [new(0)], s_none);
        await using var again = await BackendAsync(b);
        var refusal = await Assert.ThrowsAsync<PostgresException>(() => CheckFenceAsync(again, b, new(Shard(0), 1)));
        Assert.Equal("MC001", refusal.SqlState);
        await using var home = await BackendAsync(a);
        await CheckFenceAsync(home, a, new(Shard(0), 3));
    }

    [Fact]
    public async Task After_a_hand_over_the_mail_stores_check_refuses_the_old_epoch()
    {
        var store = Connect();
        var (a, b) = (await JoinAsync(store, "a"), await JoinAsync(store, "b"));
        await store.TakeAsync(a, [new(0), new(1)], s_none);
        await store.ReleaseAsync(a, Group(0, epoch: 1), s_none);
        await store.TakeAsync(b, [new(0)], s_none);
        await using var late = await BackendAsync(a);
        var refusal = await Assert.ThrowsAsync<PostgresException>(() => CheckFenceAsync(late, a, new(Shard(0), 1)));
        Assert.Equal("MC002", refusal.SqlState);
        await CheckFenceAsync(late, a, new(Shard(8), 1));
    }

    [Fact]
    public async Task A_drain_can_be_requested_only_for_a_live_node()
    {
        var store = Connect();
        var a = await JoinAsync(store, "a");
        Assert.True(await store.SetStateAsync(a, NodeState.Up, s_none));
        Assert.True(await store.RequestDrainAsync("A", s_none));
        Assert.True(await store.RequestDrainAsync("a", s_none));
        Assert.Equal(NodeState.Draining, (await RowAsync(store, a)).State);
        Assert.False(await store.RequestDrainAsync("b", s_none));
        await ExpireAsync(a);
        Assert.False(await store.RequestDrainAsync("a", s_none));
    }

    [Fact]
    public async Task Change_notifications_resume_after_the_listening_connection_breaks()
    {
        var store = Connect();
        var changes = 0;
        store.Changed += () => Interlocked.Increment(ref changes);
        await PollAsync(() => Volatile.Read(ref changes) > 0);
        await _engine.ExecuteAsync(
            "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity "
            + "WHERE application_name = 'mailcluster/membership/listen' AND datname = current_database()");
        var before = Volatile.Read(ref changes);
        await PollAsync(() => Volatile.Read(ref changes) > before);
        await UntilAsync(
            "SELECT EXISTS (SELECT FROM pg_stat_activity WHERE query LIKE 'LISTEN mailcluster_cluster%' "
            + "AND datname = current_database())");
        before = Volatile.Read(ref changes);
        await JoinAsync(Connect(), "z");
        await PollAsync(() => Volatile.Read(ref changes) > before);
    }

    private static ShardId Shard(int number) => new(0, number);

    private static ImmutableArray<ShardEpoch> Group(int number, long epoch) =>
        [.. new ShardGroup(number).Shards.Select(shard => new ShardEpoch(shard, epoch))];

    /// <summary>Returns the first shard row of each group.</summary>
    private static IEnumerable<ShardRow> GroupsOf(ClusterTable table, params int[] numbers) =>
        numbers.Select(number => table.Shards[number * ShardGroup.Size]);

    private static async Task RunAsync(NpgsqlConnection connection, string statement)
    {
#pragma warning disable CA2100 // The SQL comes from this test.
        await using var command = new NpgsqlCommand(statement, connection);
#pragma warning restore CA2100
        await command.ExecuteNonQueryAsync();
    }

    /// <summary>Runs the fencing check of a mail store batch, without any writes.</summary>
    private static async Task CheckFenceAsync(NpgsqlConnection connection, NodePeer node, ShardEpoch guard)
    {
        await using var transaction = await connection.BeginTransactionAsync();
        await RunAsync(connection, $"SELECT pg_advisory_xact_lock_shared(1296651591, {node.Id.Value})");
        await using var check = new NpgsqlCommand(CommitSql.Check, connection);
        foreach (object value in (ReadOnlySpan<object>)
            [
                node.Id.Value, node.Incarnation.Value, new[] { guard.Shard.Cell }, new[] { guard.Shard.Number },
                new[] { guard.Epoch },
            ])
        {
            check.Parameters.Add(new NpgsqlParameter { Value = value });
        }

        await check.ExecuteNonQueryAsync();
        await transaction.CommitAsync();
    }

    private static async Task PollAsync(Func<bool> condition)
    {
        using var bound = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        using var looks = new PeriodicTimer(TimeSpan.FromMilliseconds(5));
        while (!condition())
        {
            await looks.WaitForNextTickAsync(bound.Token);
        }
    }

    private PostgresClusterStore Connect(TimeSpan? lease = null)
    {
        var store = new PostgresClusterStore(
            _database, lease ?? TimeSpan.FromSeconds(60), TimeProvider.System, NullLoggerFactory.Instance);
        _stores.Add(store);
        return store;
    }

    private static readonly Comparer<ShardRow> ByShard =
        Comparer<ShardRow>.Create(static (one, other) => one.Shard.CompareTo(other.Shard));

    private static async Task<NodePeer> JoinAsync(PostgresClusterStore store, string name)
    {
        var answer = await store.JoinAsync(new(name, $"{name}:7000", "1", Wire), s_lease, s_none);
        Assert.Null(answer.Refusal);
        await store.RenewAsync(answer.Peer!.Value, s_lease, s_none);
        return answer.Peer.Value;
    }

    private static async Task<NodeRow> RowAsync(PostgresClusterStore store, NodePeer peer) =>
        (await store.ReadAsync(s_none)).Nodes.Single(node => node.Peer == peer);

    private async Task ExpireAsync(NodePeer peer) => await _engine.ExecuteAsync(string.Create(
        CultureInfo.InvariantCulture,
        $"UPDATE node SET lease_until = clock_timestamp() - interval '2 seconds' WHERE id = {peer.Id.Value}"));

    /// <summary>Opens a connection that looks like one from the mail store of that incarnation.</summary>
    private async Task<NpgsqlConnection> BackendAsync(NodePeer peer)
    {
        var connection = new NpgsqlConnection(new NpgsqlConnectionStringBuilder(await _engine.ConnectionAsync())
        {
            ApplicationName = PostgresMailStore.ApplicationName(peer),
            Pooling = false,
        }.ConnectionString);
        await connection.OpenAsync();
        return connection;
    }

    private async Task UntilAsync(string statement)
    {
        using var bound = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        using var looks = new PeriodicTimer(TimeSpan.FromMilliseconds(5));
        while (await _engine.ExecuteAsync(statement) is not true)
        {
            await looks.WaitForNextTickAsync(bound.Token);
        }
    }

    private async Task<PostgresDatabase> OpenAsync() => await PostgresDatabase.OpenAsync(
        await _engine.ConnectionAsync(), TimeProvider.System, NullLoggerFactory.Instance, s_none);

    /// <summary>Leaves the store as 0.9.0 does while nodes of 0.8.0 may still run.</summary>
    private async Task RewindToUnfinishedUpgradeAsync()
    {
        await _engine.RewindAsync("after_0_9");
        await _engine.ExecuteAsync("""
            INSERT INTO schema_pending SELECT * FROM schema_version WHERE version > 88;
            DELETE FROM schema_version WHERE version > 88
            """);
    }
}
