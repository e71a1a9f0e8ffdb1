using System.Collections.Immutable;
using System.Reflection;
using Akka.Actor;
using Akka.Cluster.Sharding;
using Akka.Streams.TestKit;
using MailCluster.Actors;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Actors.Limits;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Shards;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Testing.Cluster;
using Xunit;

namespace MailCluster.ActorKit.Tests;

/// <summary>Two nodes that share the 128 shards evenly.</summary>
public sealed class TwoNodes : IAsyncLifetime
{
    public TwoNodes() => (One, Two) = (new("one", Tables, Mail), new("two", Tables, Mail));

    internal MemoryClusterStore Tables { get; } = new();

    internal MemoryMailStore Mail { get; } = new();

    internal RegionNode One { get; }

    internal RegionNode Two { get; }

    public async Task InitializeAsync()
    {
        await One.StartAsync();
        await Two.StartAsync();
        await UntilBalancedAsync();
    }

    public async Task UntilBalancedAsync()
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        using var looks = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        while (!new[] { One, Two }.All(node => node.Links.Region is not null && node.ShardGroups == 64
            && node.Member.Owners.Table!.Shards.All(shard => shard.Owner is not null)))
        {
            await looks.WaitForNextTickAsync(limit.Token);
        }
    }

    public async Task DisposeAsync() => await Task.WhenAll(One.DisposeAsync().AsTask(), Two.DisposeAsync().AsTask());
}

/// <summary>Tests the mailbox and source entities on a real shard region of two nodes.</summary>
public sealed class RegionTests(TwoNodes cluster) : ActorKit, IClassFixture<TwoNodes>
{
    private const string Gateway = "gateway";
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan Often = TimeSpan.FromMilliseconds(20);
    private static int s_unused;

    private RegionNode One => cluster.One;

    private RegionNode Two => cluster.Two;

    [Fact]
    public async Task A_mailbox_is_an_entity_that_both_nodes_reach_through_the_region()
    {
        var mailbox = MailboxAt(Two);
        cluster.Mail.Fill(mailbox, 3);
        var snapshot = (await One.Maildrops.OpenAsync(mailbox, default))!;
        Assert.Equal(3, snapshot.Messages.Length);
        Assert.Contains(EntityAddress.Of(mailbox).Id, EntitiesOf(Two));
        Assert.DoesNotContain(EntityAddress.Of(mailbox).Id, EntitiesOf(One));

        Assert.True(await One.Maildrops.DeleteAsync(mailbox, [snapshot.Messages[0].Number], default));
        Assert.Equal(CommitOutcome.Committed, await BeginDelivery(Two, mailbox).Unit.Completion);
        Assert.Equal(new MaildropTotals(3, 300), await Two.Maildrops.ShowAsync(mailbox, default));
        Assert.Single(cluster.Mail.Loads, mailbox);
    }

    [Fact]
    public async Task A_large_snapshot_travels_as_a_stream_ref()
    {
        const int Messages = 500_000;
        var mailbox = MailboxAt(Two);
        cluster.Mail.Fill(mailbox, Messages);
        var stream = Assert.IsType<MailboxProtocol.SnapshotStream>(
            await One.Mailboxes.AskAsync<MailboxProtocol.ISnapshotReply>(
                mailbox, new MailboxProtocol.TakeSnapshot(), Timeout, isRepeatable: true));
        var parts = stream.Parts.Source.RunWith(this.SinkProbe<MaildropPart>(), One.Links.Materializer);
        parts.Request(1).ExpectNext(Timeout);
        parts.Cancel();

        var snapshot = (await One.Maildrops.OpenAsync(mailbox, default))!;
        Assert.Equal(Enumerable.Range(1, Messages), snapshot.Messages.Select(entry => (int)entry.Number.Value));
    }

    [Fact]
    public async Task A_change_that_is_larger_than_a_frame_arrives_whole()
    {
        var mailbox = MailboxAt(Two);
        var head = new byte[60_000];
        ImmutableArray<StoreOperation.InsertBody> bodies =
            [.. Enumerable.Range(1, 10).Select(i => new StoreOperation.InsertBody(new(i), head, 60_000, 0))];
        var append = new MailboxChange.Put(FolderId.Inbox, [
            .. bodies.Select(body => new Shared.Mailboxes.Folders.PutMessage(body.Body, 60_000, 60_000, 0, 0, 0, [])),
        ]);
        Assert.Equal(ChangeOutcome.Done, (await One.Mailboxes.ChangeAsync(mailbox, append, bodies, Timeout)).Outcome);
        Assert.Equal(new MaildropTotals(10, 600_000), await One.Maildrops.ShowAsync(mailbox, default));
    }

    [Fact]
    public void A_mailbox_on_another_node_declines_a_local_delivery()
    {
        var request = One.Relay.Pending.TryAdd(new PendingRequest(TestActor, default));
        One.Region.Tell(new EntityEnvelope(EntityAddress.Of(MailboxAt(Two)), new MailboxProtocol.JoinDelivery(request))
        {
            From = One.Relay.Owners.Self,
            Request = request,
        });
        Assert.Equal(AskFailure.NotHere, ((AskFailedException)ExpectMsg<Status.Failure>(Timeout).Cause).Why);
    }

    [Fact]
    public async Task A_subscriber_gets_each_change_and_its_subscription_does_not_load_the_mailbox()
    {
        var mailbox = MailboxAt(Two);
        var subscriber = CreateTestProbe();
        One.Relay.Handle<MailboxHasChanged>((_, changed) => subscriber.Tell(changed.Modseq));
        One.Relay.Tell(EntityAddress.Of(mailbox), new WatchMailbox { Mailbox = mailbox.Value });
        subscriber.ExpectMsg(MailboxSubscribers.NewSubscription.Value, Timeout);
        Assert.DoesNotContain(mailbox, cluster.Mail.Loads);

        await BeginDelivery(Two, mailbox).Unit.Completion;
        subscriber.ExpectMsg(1L, Timeout);
    }

    [Fact]
    public async Task A_source_counts_the_connections_of_both_nodes_and_passivates_when_they_have_closed()
    {
        var source = SourceAt(Two);
        var id = LimitKey.Of(source).ToEntityId();
        Assert.Equal(Admission.Admitted, await One.Limits.AdmitAsync(Gateway, source, 1, 2));
        Assert.Equal(Admission.Admitted, await Two.Limits.AdmitAsync(Gateway, source, 1, 2));
        Assert.Equal(Admission.TooMany, await One.Limits.AdmitAsync(Gateway, source, 2, 2));
        Assert.Contains(id, EntitiesOf(Two));

        One.Limits.Release(Gateway, source, 1);
        Two.Limits.Release(Gateway, source, 1);
        AwaitAssert(() => Assert.DoesNotContain(id, EntitiesOf(Two)), Timeout, Often);
        Assert.Equal(Admission.Admitted, await One.Limits.AdmitAsync(Gateway, source, 3, 1));
    }

    [Fact]
    public async Task A_source_counts_the_messages_and_failed_logins_of_both_nodes()
    {
        var source = SourceAt(One);
        Assert.Equal(RateVerdict.Taken, await One.Limits.TakeMessageAsync(Gateway, RateKey.Of(source), 2));
        Assert.Equal(RateVerdict.Taken, await Two.Limits.TakeMessageAsync(Gateway, RateKey.Of(source), 2));
        Assert.Equal(RateVerdict.Exceeded, await Two.Limits.TakeMessageAsync(Gateway, RateKey.Of(source), 2));
        Assert.Equal(RateVerdict.Taken, await Two.Limits.TakeMessageAsync("mx 1/ä", RateKey.All, 1));
        Assert.Equal(RateVerdict.Exceeded, await One.Limits.TakeMessageAsync("mx 1/ä", RateKey.All, 1));

        var name = LogonName.Of("alice@example.test");
        One.Limits.Logons.Failed(name, source, isKnown: false);
        Two.Limits.Logons.Failed(name, source, isKnown: false);
        await AwaitAssertAsync(async () => Assert.True((await Two.Limits.Logons.JudgeAsync(name, source)).IsRefused));
    }

    [Fact]
    public async Task A_hand_off_waits_for_the_last_commit_and_keeps_the_permits()
    {
        var own = new TwoNodes();
        await own.InitializeAsync();
        try
        {
            var (mailbox, source) = (MailboxAt(own.Two), SourceAt(own.Two));
            Assert.Equal(Admission.Admitted, await own.One.Limits.AdmitAsync(Gateway, source, 1, 2));
            Assert.Equal(Admission.Admitted, await own.Two.Limits.AdmitAsync(Gateway, source, 1, 2));
            own.Mail.Hold();
            var delivery = BeginDelivery(own.Two, mailbox);
            AwaitCondition(() => own.Mail.Held == 1, Timeout, Often);

            var drain = own.Two.Member.DrainAsync(CancellationToken.None);
            AwaitCondition(() => !own.Two.Owns(ShardId.Of(mailbox)), Timeout, Often);
            var opening = own.One.Maildrops.OpenAsync(mailbox, default).AsTask();
            Assert.False(own.One.Owns(ShardId.Of(mailbox)));
            own.Mail.Resume();

            Assert.Equal(CommitOutcome.Committed, await delivery.Unit.Completion);
            Assert.Single((await opening)!.Messages);
            Assert.True(await drain.WaitAsync(Timeout));
            Assert.Equal(Admission.TooMany, await own.One.Limits.AdmitAsync(Gateway, source, 2, 2));
            Assert.Contains(LimitKey.Of(source).ToEntityId(), EntitiesOf(own.One));
        }
        finally
        {
            await own.DisposeAsync();
        }
    }

    /// <summary>A coordinator forgets moves when it takes over from a majority of nodes that left at once.</summary>
    [Fact]
    public async Task Shards_that_the_coordinator_forgets_are_placed_on_their_owners()
    {
        var own = new TwoNodes();
        await own.InitializeAsync();
        try
        {
            var coordinator = await CoordinatorAsync(own);
            Task<IActorRef> HomeAsync(int group) => RegionOfAsync(coordinator, group);

            // One group of each node at a time, so that Akka sees no reason to rebalance meanwhile.
            var groups = Enumerable.Range(0, ShardGroup.Count)
                .ToLookup(number => own.One.Owns(new ShardGroup(number).Shards[0]));
            foreach (var (one, two) in groups[true].Zip(groups[false]))
            {
                int[] pair = one % 2 == 0 ? [one, two] : [two, one];
                var homes = await Task.WhenAll(pair.Select(HomeAsync));

                coordinator.Tell(CoordinatorMessage("ShardStopped", pair[0]), homes[0]);
                coordinator.Tell(CoordinatorMessage("ShardStopped", pair[1]), homes[1]);
                await coordinator.Ask<CurrentRegions>(GetCurrentRegions.Instance, Timeout);

                Assert.Equal(homes, await Task.WhenAll(pair.Select(HomeAsync)));
            }
        }
        finally
        {
            await own.DisposeAsync();
        }
    }

    [Fact]
    public async Task A_drain_of_a_stable_cluster_ends_the_throttle_and_moves_a_group_that_the_coordinator_forgot()
    {
        var own = new TwoNodes();
        await own.InitializeAsync();
        try
        {
            // In a stable cluster, no region has a request pending that would remind the coordinator.
            var throttle = ((TimeProviderScheduler)SystemOf(own.One).Scheduler).Throttle!;
            await AwaitAssertAsync(() => Assert.True(throttle.IsOn), Timeout, TimeSpan.FromMilliseconds(500));
            Forget(await CoordinatorAsync(own), ShardGroup.Of(ShardId.Of(MailboxAt(own.Two))));

            Assert.True(await own.Two.Member.DrainAsync(CancellationToken.None).WaitAsync(Timeout));

            Assert.False(throttle.IsOn);
            AwaitCondition(() => own.One.ShardGroups == ShardGroup.Count, Timeout, Often);
        }
        finally
        {
            await own.DisposeAsync();
        }
    }

    /// <summary>Edits the state of an idle coordinator. After ShardStopped, it would place the group again.</summary>
    private static void Forget(IActorRef coordinator, ShardGroup group)
    {
        const BindingFlags Any = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;
        var actor = typeof(ActorCell).GetProperty("Actor", Any)!.GetValue(((ActorRefWithCell)coordinator).Underlying)!;
        var logic = actor.GetType().GetField("_baseImpl", Any)!.GetValue(actor)!;
        var state = logic.GetType().GetProperty("State", Any)!;
        state.SetValue(logic, state.PropertyType.GetMethod("Updated", Any)!
            .Invoke(state.GetValue(logic), [CoordinatorMessage("ShardHomeDeallocated", group.Number)]));
    }

    private static ActorSystem SystemOf(RegionNode node) => ((ActorRefWithCell)node.Region).Underlying.System;

    private static Task<IActorRef> CoordinatorAsync(TwoNodes nodes) => SystemOf(nodes.One)
        .ActorSelection("/system/sharding/mailCoordinator/singleton/coordinator").ResolveOne(Timeout);

    private static async Task<IActorRef> RegionOfAsync(IActorRef coordinator, int group)
    {
        var home = await coordinator.Ask<object>(CoordinatorMessage("GetShardHome", group), Timeout);
        return (IActorRef)home.GetType().GetField("Ref")!.GetValue(home)!;
    }

    /// <summary>Creates a message of the coordinator's protocol, whose types Akka keeps internal.</summary>
    private static object CoordinatorMessage(string name, int group) => Activator.CreateInstance(
        typeof(ShardRegion).Assembly.GetType($"Akka.Cluster.Sharding.ShardCoordinator+{name}")!, $"{group}")!;

    private static IEnumerable<int> Unused() => Enumerable.Range(0, 10_000).Select(_ => ++s_unused);

    private static MailboxId MailboxAt(RegionNode node) =>
        Unused().Select(number => new MailboxId(number)).First(mailbox => node.Owns(ShardId.Of(mailbox)));

    private static SourceKey SourceAt(RegionNode node) =>
        Unused().Select(number => new SourceKey(false, (ulong)number))
            .First(source => node.Owns(SourceLimits.ShardOf(source)));

    private static Deliver BeginDelivery(RegionNode node, MailboxId mailbox)
    {
        var body = new BodyId(1_000_000);
        var delivery = new Deliver(
            node.Mailboxes, [mailbox], new StoreOperation.InsertBody(body, new byte[100], 100, 0),
            new MailboxCommand.Deliver(body, 100, 103, MessageTraits.None));
        delivery.Begin();
        return delivery;
    }

    /// <summary>Asks Akka which entities run on a node.</summary>
    private string[] EntitiesOf(RegionNode node)
    {
        // Not the test actor, which is the implicit sender of whatever a node sends from the test's thread.
        var probe = CreateTestProbe();
        node.Region.Tell(GetShardRegionState.Instance, probe);
        return [.. probe.ExpectMsg<CurrentShardRegionState>(Timeout).Shards.SelectMany(shard => shard.EntityIds)];
    }
}
