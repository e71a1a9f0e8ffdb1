using System.Collections.Immutable;
using System.Globalization;
using Akka.Actor;
using Akka.Cluster;
using MailCluster.Cluster;
using MailCluster.Frontend.Tests.Conformance;
using MailCluster.Shared.Cluster;
using Xunit;
using Allocations = System.Collections.Immutable.ImmutableDictionary<
    Akka.Actor.IActorRef, System.Collections.Immutable.IImmutableList<string>>;

namespace MailCluster.Frontend.Tests.Cluster;

/// <summary>Tests node addresses and which nodes get shards. The tests act as Akka's coordinator.</summary>
public sealed class ShardPlacementTests
{
    private const int Seeds = 50;

    private static readonly string[] Shards =
        [.. Enumerable.Range(0, ShardGroup.Count).Select(number => number.ToString(CultureInfo.InvariantCulture))];

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    private readonly ManualTime _time = new();
    private readonly List<string> _logged = [];
    private readonly PlacementCheck _check;

    public ShardPlacementTests() => _check = new(Patience, _time, (shard, _) => _logged.Add(shard));

    [Theory]
    [InlineData("a.test:7000", "a.test", 7000)]
    [InlineData("192.0.2.1:1", "192.0.2.1", 1)]
    [InlineData("[2001:db8::1]:65535", "[2001:db8::1]", 65535)]
    [InlineData("a.test", null, null)]
    [InlineData("a.test:", null, null)]
    [InlineData("a.test:0", null, null)]
    [InlineData("a.test:65536", null, null)]
    [InlineData(":7000", null, null)]
    [InlineData("2001:db8::1:7000", null, null)]
    public void An_address_is_host_and_port(string advertised, string? host, int? port)
    {
        var address = ClusterAddress.Of(advertised, isTls: false);

        Assert.Equal((host, port), (address?.Host, address?.Port));
    }

    /// <summary>
    /// A node without a lease is not a member. It cannot join, and it is downed when its lease expires.
    /// </summary>
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task Only_nodes_that_are_up_with_a_lease_take_shards(int draining)
    {
        await using var nodes = new Nodes(_time);
        await nodes.StartAsync(members: 3, outsiders: 1);
        var placement = nodes.Placement(address => address == nodes.AddressOf(draining), _check);

        var placed = await SettleAsync(placement, nodes.Allocate(shard => shard % 2 == 0 ? draining : null));

        int[] expected = [Shards.Length / 2, Shards.Length / 2, Shards.Length / 2, 0];
        expected[draining] = 0;
        Assert.Equal(expected, nodes.Regions.Select(region => placed[region].Count));
    }

    /// <summary>The unit is one Akka shard, which is <see cref="ShardGroup.Size"/> rows of the table.</summary>
    [Fact]
    public async Task Every_shard_is_placed_and_node_loads_differ_by_at_most_one()
    {
        await using var nodes = new Nodes(_time);
        await nodes.StartAsync(members: 3, outsiders: 0);
        var placement = nodes.Placement(_ => false, _check);
        foreach (var seed in TestSeed.Range(Seeds))
        {
            var random = new Random(seed);
            var owners = random.Next(1, 4);
            var before = nodes.Allocate(
                _ => random.Next(4) == 0 ? null : Math.Min(random.Next(owners), random.Next(owners)));

            var placed = await SettleAsync(placement, before);

            var counts = placed.Values.Select(shards => shards.Count).ToArray();
            Assert.True(counts.Max() - counts.Min() <= 1, $"seed {seed}: {string.Join(' ', counts)}");
            Assert.Equal(Shards.Order(), placed.Values.SelectMany(shards => shards).Order());
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Shards_move_although_the_table_still_shows_their_old_owner(bool isDraining)
    {
        await using var nodes = new Nodes(_time);
        await nodes.StartAsync(members: 2, outsiders: 0);
        var placement = nodes.Placement(address => isDraining && address == nodes.AddressOf(0), _check);
        _check.WasRead(Shards.ToDictionary(shard => shard, _ => new GroupOwner(nodes.AddressOf(0), 1)));

        var placed = await SettleAsync(placement, nodes.Allocate(_ => 0));

        Assert.Equal(isDraining ? Shards.Length : Shards.Length / 2, placed[nodes.Regions[1]].Count);
    }

    [Fact]
    public async Task Rebalancing_moves_larger_batches_only_while_they_finish_quickly()
    {
        await using var nodes = new Nodes(_time);
        await nodes.StartAsync(members: 2, outsiders: 0);
        var placement = nodes.Placement(_ => false, _check);
        List<int> sizes = [];

        foreach (var seconds in (int[])[1, 1, 1, 1, 5, 5, 1])
        {
            _time.Advance(TimeSpan.FromSeconds(seconds));
            sizes.Add((await placement.Rebalance(nodes.Allocate(_ => 0), ImmutableHashSet<string>.Empty)).Count);
        }

        Assert.Equal("4 8 16 16 4 4 8", string.Join(' ', sizes));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task No_further_shards_move_until_the_stopped_ones_have_been_placed(bool isDraining)
    {
        await using var nodes = new Nodes(_time);
        await nodes.StartAsync(members: 2, outsiders: 0);
        var placement = nodes.Placement(address => isDraining && address == nodes.AddressOf(0), _check);
        var stopped = await placement.Rebalance(nodes.Allocate(_ => 0), ImmutableHashSet<string>.Empty);
        Task<IImmutableSet<string>> NextBatchAsync(int? newOwner) => placement.Rebalance(
            nodes.Allocate(shard => stopped.Contains(Shards[shard]) ? newOwner : 0), ImmutableHashSet<string>.Empty);

        Assert.Empty(await NextBatchAsync(newOwner: null));
        Assert.NotEmpty(await NextBatchAsync(newOwner: 1));
    }

    [Fact]
    public async Task A_shard_returns_to_a_node_that_has_kept_it_for_a_lease()
    {
        await using var nodes = new Nodes(_time);
        await nodes.StartAsync(members: 2, outsiders: 0);
        Address? draining = nodes.AddressOf(0);
        var placement = nodes.Placement(address => address == draining, _check);
        var placed = nodes.Allocate(shard => shard % 2);

        // An earlier move of the shard has failed.
        Assert.Contains("0", await placement.Rebalance(placed, ImmutableHashSet<string>.Empty));
        draining = null;
        var (second, gone) = (nodes.AddressOf(1), nodes.AddressOf(1).WithPort(1));
        async Task<IImmutableSet<string>> ReadAsync(TimeSpan after, long epoch)
        {
            _time.Advance(after);
            Assert.Empty(await placement.Rebalance(placed, ImmutableHashSet<string>.Empty));
            _check.WasRead(new Dictionary<string, GroupOwner>
            {
                ["0"] = new(second, 1), ["1"] = new(second, 1), ["2"] = new(second, epoch), ["4"] = new(gone, 1),
            });
            return await placement.Rebalance(placed, ImmutableHashSet<string>.Empty);
        }

        Assert.Empty(await ReadAsync(TimeSpan.Zero, epoch: 1));
        Assert.Empty(await ReadAsync(Patience / 2, epoch: 1));
        Assert.Equal(["0"], await ReadAsync(Patience / 2, epoch: 3));

        placed = placed.SetItem(nodes.Regions[0], placed[nodes.Regions[0]].Remove("0"));
        Assert.Equal(nodes.Regions[1], await placement.AllocateShard(ActorRefs.Nobody, "0", placed));
        Assert.Equal(["0"], _logged);
    }

    /// <summary>Places the unassigned shards, then moves shards until the placement requests no more moves.</summary>
    private static async Task<Allocations> SettleAsync(ShardPlacement placement, Allocations placed)
    {
        for (var round = 0; round < Shards.Length; round++)
        {
            foreach (var shard in Shards.Except(placed.Values.SelectMany(shards => shards)).ToArray())
            {
                var region = await placement.AllocateShard(ActorRefs.Nobody, shard, placed);
                placed = placed.SetItem(region, placed[region].Add(shard));
            }

            var moving = await placement.Rebalance(placed, ImmutableHashSet<string>.Empty);
            if (moving.Count == 0)
            {
                return placed;
            }

            placed = placed.ToImmutableDictionary(
                region => region.Key, region => region.Value.RemoveAll(moving.Contains));
        }

        throw new InvalidOperationException("The shards never stop moving.");
    }

    /// <summary>
    /// Actor systems on loopback, because Akka's placement needs real members. The first system places the shards.
    /// </summary>
    private sealed class Nodes(TimeProvider time) : IAsyncDisposable
    {
        // Never suspect a member, however slow the machine is, because Akka would stop rebalancing.
        private const string Settings =
            """
            akka {
              loglevel = OFF
              stdout-loglevel = OFF
              actor.provider = cluster
              coordinated-shutdown.run-by-actor-system-terminate = off
              remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
              cluster {
                allow-weakly-up-members = off
                gossip-interval = 50ms
                leader-actions-interval = 50ms
                periodic-tasks-initial-delay = 50ms
                failure-detector { acceptable-heartbeat-pause = 3600s }
              }
            }
            """;

        private readonly List<ActorSystem> _systems = [];

        public List<IActorRef> Regions { get; } = [];

        public async Task StartAsync(int members, int outsiders)
        {
            for (var node = 0; node < members + outsiders; node++)
            {
                _systems.Add(await Task.Run(() => ActorSystem.Create(ClusterAddress.System, Settings)));
                _systems[node].ActorOf(Props.Empty, "region");
                var first = (ExtendedActorSystem)_systems[0];
                Regions.Add(first.Provider.ResolveActorRef($"{AddressOf(node)}/user/region"));
                if (node < members)
                {
                    ClusterOf(node).Join(AddressOf(0));
                    await Until.TrueAsync(
                        () => ClusterOf(0).State.Members.Count(member => member.Status == MemberStatus.Up) > node);
                }
            }
        }

        public Address AddressOf(int node) => ClusterOf(node).SelfAddress;

        public ShardPlacement Placement(Func<Address, bool> draining, PlacementCheck check)
        {
            var placement = new ShardPlacement(draining, check, time);
            placement.Start(_systems[0]);
            return placement;
        }

        /// <param name="owner">Returns the node that owns the shard with this number, or null if none does.</param>
        public Allocations Allocate(Func<int, int?> owner)
        {
            var shards = Enumerable.Range(0, Shards.Length).ToLookup(owner, number => Shards[number]);
            return Regions.Index().ToImmutableDictionary(
                region => region.Item, IImmutableList<string> (region) => [.. shards[region.Index]]);
        }

        public async ValueTask DisposeAsync() => await Task.WhenAll(_systems.Select(system => system.Terminate()));

        private Akka.Cluster.Cluster ClusterOf(int node) => Akka.Cluster.Cluster.Get(_systems[node]);
    }
}
