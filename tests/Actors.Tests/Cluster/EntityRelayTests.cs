using Google.Protobuf;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Actors.Limits;
using MailCluster.Actors.Shards;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;
using MailCluster.Testing;
using MailCluster.Testing.Cluster;
using Xunit;

namespace MailCluster.Actors.Tests.Cluster;

public sealed class EntityRelayTests
{
    private static readonly MailboxId Alice = new(1);
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(10);

    private readonly SeededScheduler _scheduler = new(7);
    private readonly SimulatedNetwork _network;
    private readonly AskingNode _one;
    private readonly AskingNode _two;
    private readonly AskingNode _three;

    public EntityRelayTests()
    {
        _network = new SimulatedNetwork(_scheduler);
        _one = Node(1);
        _two = Node(2);
        _three = Node(3);
        foreach (var node in new[] { _one, _two, _three })
        {
            node.Links.Expect([_one.Homes.Self, _two.Homes.Self, _three.Homes.Self]);
        }

        _scheduler.Advance(TimeSpan.FromSeconds(1));
    }

    [Fact]
    public void A_local_ask_touches_no_link()
    {
        _one.Homes.Here(Alice, 1);
        Assert.Equal(1, Ask());
        Assert.Equal(0, _network.Arrived[0]);
    }

    [Fact]
    public void A_remote_ask_is_answered_by_the_owning_node()
    {
        AtTwo(1);
        Assert.Equal(1, Ask());
        Assert.Equal(2, Ask());
        Assert.Equal(0, _three.Handled);
    }

    [Fact]
    public void Replies_reach_their_requesters_in_any_order()
    {
        AtTwo(1);
        _scheduler.Run(async () =>
        {
            _two.AnswerTime = TimeSpan.FromMilliseconds(50);
            var first = _one.AskAsync(Alice, Deadline);
            await Task.Delay(TimeSpan.FromMilliseconds(10), _scheduler.Time);
            _two.AnswerTime = TimeSpan.Zero;
            Assert.Equal(2, await _one.AskAsync(Alice, Deadline));
            Assert.False(first.IsCompleted);
            Assert.Equal(1, await first);
        });
    }

    [Fact]
    public void A_request_that_reaches_the_wrong_node_is_retried_with_backoff()
    {
        _one.Homes.There(Alice, _two.Homes.Self, 1);
        _two.Homes.There(Alice, _three.Homes.Self, 1);
        _three.Homes.There(Alice, _two.Homes.Self, 1);
        _scheduler.Run(async () =>
        {
            var answer = _one.AskAsync(Alice, Deadline);
            await Task.Delay(TimeSpan.FromSeconds(1), _scheduler.Time);
            Assert.False(answer.IsCompleted);
            Assert.InRange(_network.Arrived[0], 2, 40);
            _three.Homes.Here(Alice, 2);
            _one.Homes.There(Alice, _three.Homes.Self, 2);
            Assert.Equal(1, await answer);
        });
    }

    [Fact]
    public void An_ask_waits_while_its_shard_moves_and_goes_to_the_new_owner()
    {
        _one.Homes.Moving(Alice, 1);
        _scheduler.Run(async () =>
        {
            var answer = _one.AskAsync(Alice, Deadline);
            await Task.Delay(TimeSpan.FromSeconds(2), _scheduler.Time);
            Assert.False(answer.IsCompleted);
            _three.Homes.Here(Alice, 2);
            _one.Homes.There(Alice, _three.Homes.Self, 2);
            Assert.Equal(1, await answer);
            Assert.InRange(
                _scheduler.Time.Now, TimeSpan.FromSeconds(3), TimeSpan.FromSeconds(3) + TimeSpan.FromMilliseconds(5));
        });
    }

    [Fact]
    public void A_waiting_ask_times_out_at_its_deadline()
    {
        _one.Homes.Moving(Alice, 1);
        Assert.Equal(AskFailure.DeadlinePassed, WhyNot());
        Assert.Equal(TimeSpan.FromSeconds(1) + Deadline, _scheduler.Time.Now);
    }

    [Fact]
    public void A_request_that_the_region_has_buffered_is_dropped_after_its_deadline()
    {
        _one.Homes.Moving(Alice, 1);
        Assert.Equal(AskFailure.DeadlinePassed, WhyNot());

        AtTwo(2);
        _scheduler.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal((1, 0), (_network.Arrived[0], _two.Handled));
    }

    [Fact]
    public void A_mailbox_does_not_apply_a_removal_after_its_client_was_told_that_it_failed()
    {
        var run = new MailClusterRun();
        run.Scheduler.Run(async () =>
        {
            await run.One.DeliverAsync(Alice);
            var number = (await run.One.OpenAsync(Alice))!.Messages[0].Number;
            run.One.Homes.Moving(Alice, 1);
            await Assert.ThrowsAsync<AskFailedException>(() => run.One.DeleteAsync(Alice, number));

            run.One.Homes.Here(Alice, 1);
            await run.WaitAsync(TimeSpan.FromSeconds(1));
            Assert.Single(run.Database.Rows(Alice));
        });
    }

    [Fact]
    public void The_number_of_waiting_asks_is_bounded()
    {
        var node = Node(9, new RelayOptions { WaitsMax = 3 });
        node.Homes.There(Alice, _two.Homes.Self, 1);
        _scheduler.Run(async () =>
        {
            var waiting = Enumerable.Range(0, 3).Select(_ => node.AskAsync(Alice, Deadline)).ToArray();
            var failure = await Assert.ThrowsAsync<AskFailedException>(() => node.AskAsync(Alice, Deadline));
            Assert.Equal(AskFailure.MailboxFull, failure.Why);
            node.Homes.Here(Alice, 2);
            Assert.Equal([1, 2, 3], (await Task.WhenAll(waiting)).Order());
        });
    }

    [Fact]
    public void An_ask_fails_after_one_second_when_the_owner_cannot_be_determined()
    {
        Assert.Equal(AskFailure.NotHere, WhyNot());
        Assert.Equal(TimeSpan.FromSeconds(1), _scheduler.Time.Now);
    }

    [Fact]
    public void A_non_idempotent_ask_fails_immediately_when_its_link_is_lost()
    {
        AtTwo(1);
        _two.AnswerTime = TimeSpan.FromSeconds(5);
        _scheduler.Run(async () =>
        {
            var answer = _one.AskAsync(Alice, Deadline, isRepeatable: false);
            await Task.Delay(TimeSpan.FromSeconds(1), _scheduler.Time);
            _network.Cut(_one.Homes.Self.Id, _two.Homes.Self.Id);
            var failure = await Assert.ThrowsAsync<AskFailedException>(() => answer);
            Assert.Equal(AskFailure.Interrupted, failure.Why);
            Assert.InRange(
                _scheduler.Time.Now, TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(2) + TimeSpan.FromMilliseconds(1));
        });
    }

    [Fact]
    public void A_late_reply_on_a_new_link_is_not_matched_to_another_ask()
    {
        AtTwo(1);
        _two.AnswerTime = TimeSpan.FromSeconds(2);
        _scheduler.Run(async () =>
        {
            var first = _one.AskAsync(Alice, Deadline, isRepeatable: false);
            await Task.Delay(TimeSpan.FromSeconds(1), _scheduler.Time);
            _network.Cut(_one.Homes.Self.Id, _two.Homes.Self.Id);
            await Assert.ThrowsAsync<AskFailedException>(() => first);
            await Task.Delay(TimeSpan.FromSeconds(0.5), _scheduler.Time);
            Assert.Equal(2, await _one.AskAsync(Alice, Deadline, isRepeatable: false));
        });
    }

    [Fact]
    public void An_idempotent_ask_is_retried_at_the_new_owner()
    {
        AtTwo(1);
        _two.AnswerTime = TimeSpan.FromSeconds(5);
        _scheduler.Run(async () =>
        {
            var answer = _one.AskAsync(Alice, Deadline);
            await Task.Delay(TimeSpan.FromSeconds(1), _scheduler.Time);
            _network.Crash(_two.Homes.Self);
            await Task.Delay(TimeSpan.FromSeconds(2), _scheduler.Time);
            Assert.False(answer.IsCompleted);
            _three.Homes.Here(Alice, 2);
            _one.Homes.There(Alice, _three.Homes.Self, 2);
            Assert.Equal(1, await answer);
            Assert.Equal(1, _two.Handled);
        });
    }

    [Fact]
    public void An_ask_is_sent_as_soon_as_its_owner_is_reachable_again()
    {
        AtTwo(1);
        _network.Partition(_one.Homes.Self.Id, _two.Homes.Self.Id);
        _scheduler.Advance(TimeSpan.FromSeconds(5));
        _scheduler.Run(async () =>
        {
            var answer = _one.AskAsync(Alice, Deadline, isRepeatable: false);
            await Task.Delay(TimeSpan.FromSeconds(2), _scheduler.Time);
            Assert.False(answer.IsCompleted);
            _network.Heal(_one.Homes.Self.Id, _two.Homes.Self.Id);
            Assert.Equal(1, await answer);
        });
    }

    [Fact]
    public void The_number_of_asks_waiting_for_one_node_is_bounded()
    {
        var node = Node(9, new RelayOptions { RequestsMax = 2 });
        node.Homes.There(Alice, _two.Homes.Self, 1);
        AtTwo(1);
        node.Links.Expect([_two.Homes.Self]);
        _two.Links.Expect([_one.Homes.Self, node.Homes.Self]);
        _scheduler.Advance(TimeSpan.FromSeconds(1));
        _two.AnswerTime = TimeSpan.FromSeconds(1);
        _scheduler.Run(async () =>
        {
            var waiting = Enumerable.Range(0, 2).Select(_ => node.AskAsync(Alice, Deadline)).ToArray();
            var failure = await Assert.ThrowsAsync<AskFailedException>(() => node.AskAsync(Alice, Deadline));
            Assert.Equal(AskFailure.MailboxFull, failure.Why);
            await Task.WhenAll(waiting);
            await node.AskAsync(Alice, Deadline);
        });
    }

    [Fact]
    public void An_unknown_request_is_answered_as_not_understood()
    {
        AtTwo(1);
        var unknown = Body.Parser.ParseFrom(Convert.FromHexString("A238020801"));
        var failure = _scheduler.Run(() => Assert.ThrowsAsync<AskFailedException>(
            () => _one.Relay.AskOnceAsync<string>(EntityAddress.Of(ShardId.Of(Alice)), unknown, Deadline).AsTask()));
        Assert.Equal(AskFailure.Failed, failure.Why);
    }

    [Fact]
    public void Message_data_in_flight_is_bounded()
    {
        var node = Node(9, new RelayOptions { OctetsMax = 150 });
        node.Homes.Moving(Alice, 1);
        var message = new DeliverMessage { Head = ByteString.CopyFrom(new byte[100]) };
        var failures = _scheduler.Run(() => Task.WhenAll(Enumerable.Range(0, 2).Select(
            _ => Assert.ThrowsAsync<AskFailedException>(
                () => node.Relay.AskOnceAsync<string>(EntityAddress.Of(Alice), message, Deadline).AsTask()))));
        Assert.Equal([AskFailure.DeadlinePassed, AskFailure.MailboxFull], failures.Select(failure => failure.Why));
    }

    [Theory]
    [InlineData(2)]
    [InlineData(-1)]
    public void A_member_waits_55_seconds_for_a_move_or_a_takeover(int leaseLeft)
    {
        var (id, incarnation) = _two.Homes.Self;
        _one.Homes.Nodes = [new(id, "two", incarnation, "", NodeState.Up, TimeSpan.FromSeconds(leaseLeft), "", 4)];
        _one.Homes.Moving(Alice, 1);

        Assert.Equal(AskFailure.DeadlinePassed, WhyNot());
        Assert.Equal(TimeSpan.FromSeconds(1 + 55), _scheduler.Time.Now);
    }

    [Theory]
    [InlineData(false, 55)]
    [InlineData(true, 10)]
    public void A_limit_check_waits_for_a_takeover_unless_it_has_a_fallback(bool hasFallback, int seconds)
    {
        var (id, incarnation) = _two.Homes.Self;
        _one.Homes.Nodes = [new(id, "two", incarnation, "", NodeState.Up, Deadline, "", 4)];
        AtTwo(1);
        _network.Crash(_two.Homes.Self);
        _scheduler.Advance(TimeSpan.FromSeconds(5));
        var take = new SourceProtocol.Take("gateway", 1) { HasFallback = hasFallback };

        _scheduler.Run(() => Assert.ThrowsAsync<AskFailedException>(
            () => _one.Relay.AskAsync<RateVerdict>(EntityAddress.Of(Alice), take, Deadline, false).AsTask()));

        Assert.Equal(TimeSpan.FromSeconds(6 + seconds), _scheduler.Time.Now);
    }

    [Fact]
    public void A_rate_check_that_gets_no_reply_from_a_live_owner_is_sent_once()
    {
        var (id, incarnation) = _two.Homes.Self;
        _one.Homes.Nodes = [new(id, "two", incarnation, "", NodeState.Up, Deadline, "", 4)];
        _one.Homes.Here(Alice, 1);
        var received = 0;
        _one.Relay.Handle<SourceProtocol.Take>((_, _) => received++);

        _scheduler.Run(() => Assert.ThrowsAsync<AskFailedException>(() => _one.Relay.AskAsync<RateVerdict>(
            EntityAddress.Of(ShardId.Of(Alice)), new SourceProtocol.Take("gateway", 1), Deadline, false).AsTask()));

        Assert.Equal((1, TimeSpan.FromSeconds(1 + 55)), (received, _scheduler.Time.Now));
    }

    [Fact]
    public void A_request_waits_for_a_late_renewal_of_the_lease()
    {
        _one.Homes.Here(Alice, 1);
        (_one.Homes.HasLease, _one.Homes.IsRenewalLate) = (false, true);
        _scheduler.PostAfter(TimeSpan.FromSeconds(1), () => _one.Homes.HasLease = true);

        Assert.Equal(1, Ask());
    }

    private AskingNode Node(int id, RelayOptions? options = null) =>
        new(_network, _scheduler, new NodePeer(new(id), new(id)), options);

    private void AtTwo(long epoch)
    {
        _one.Homes.There(Alice, _two.Homes.Self, epoch);
        _two.Homes.Here(Alice, epoch);
    }

    private long Ask() => _scheduler.Run(() => _one.AskAsync(Alice, Deadline));

    private AskFailure WhyNot() => _scheduler.Run(
        () => Assert.ThrowsAsync<AskFailedException>(() => _one.AskAsync(Alice, Deadline))).Why;
}
