using System.Collections.Immutable;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Tests.Limits;
using MailCluster.Actors.Tests.StoreConformance;
using MailCluster.Shared.Cluster;
using MailCluster.Testing.Cluster;
using Xunit;

namespace MailCluster.Actors.Tests.Cluster;

/// <summary>
/// One process of a <see cref="MembershipRun"/>. It is a cluster member that records the shard changes it receives.
/// </summary>
internal sealed class MemberNode : IShardResidents, IFenceTaker, IClusterSystems
{
    private readonly MembershipRun _run;
    private readonly SortedDictionary<ShardId, long> _residents = [];

    public MemberNode(MembershipRun run, string name, TimeSpan wallSkew)
    {
        _run = run;
        Name = name;
        Time = new NodeTime(run.Scheduler) { WallSkew = wallSkew };
        Store = run.Database.Connect();
        Log = new KeptLog();
        Members = new ClusterMember(
            Store, new NodeRegistration(name, $"{name}:7000", "1.2.3", 1), run.Options, Time,
            new ClusterMetrics(new QuietMeters()), Log);
    }

    public string Name { get; }

    public NodeTime Time { get; }

    public SimulatedClusterStore Store { get; }

    public ClusterMember Members { get; }

    public KeptLog Log { get; }

    public bool IsRunning { get; set; } = true;

    /// <summary>How long the node's actors take to leave a shard.</summary>
    public TimeSpan LeaveTime { get; set; } = TimeSpan.FromMilliseconds(5);

    public bool IsSending { get; set; }

    public ImmutableArray<NodeRow> Expected { get; private set; } = [];

    public List<NodePeer> Fences { get; } = [];

    public ImmutableArray<NodePeer> Silent { get; set; } = [];

    private ShardOwners Owners => Members.Owners;

    public int Moves { get; private set; }

    /// <summary>The shard notifications received, in order.</summary>
    public List<string> Told { get; } = [];

    public async Task JoinAsync()
    {
        await Members.JoinAsync(CancellationToken.None);
        Owners.Changed += _run.Check;
        await Members.StartAsync(this, this, this);
    }

    public void Kill()
    {
        IsRunning = false;
        Time.Crash();
        Store.Crash();
        Owners.Changed -= _run.Check;
    }

    public void Pause()
    {
        Time.Pause();
        Store.Pause();
    }

    public void Resume()
    {
        Time.Resume();
        Store.Resume();
    }

    /// <summary>Whether the node has the shard, according to the notifications.</summary>
    public bool Has(ShardId shard) => _residents.ContainsKey(shard);

    public void NodesChanged(ImmutableArray<NodeRow> nodes)
    {
    }

    public void Arrived(ImmutableArray<ShardEpoch> shards)
    {
        foreach (var shard in shards)
        {
            Assert.True(_residents.TryAdd(shard.Shard, shard.Epoch), $"{Name}: {shard} arrived twice");
        }

        Moves += shards.Length;
        Told.Add($"arrived {shards.Length}");
    }

    public Task LeaveAsync(ImmutableArray<ShardEpoch> shards, CancellationToken cancellationToken)
    {
        foreach (var shard in shards)
        {
            Assert.Equal(shard.Epoch, _residents[shard.Shard]);
            Assert.NotEqual(HomeKind.Here, Owners.Find(shard.Shard).Kind);
        }

        Told.Add($"leave {shards.Length}");
        return Task.Delay(LeaveTime, Time, cancellationToken);
    }

    bool IShardResidents.IsSendingFor(ImmutableArray<ShardEpoch> shards) => IsSending;

    public void Left(ImmutableArray<ShardEpoch> shards)
    {
        foreach (var shard in shards)
        {
            Assert.True(_residents.Remove(shard.Shard, out var epoch), $"{Name}: {shard} left without being there");
            Assert.Equal(epoch, shard.Epoch);
        }

        Told.Add($"left {shards.Length}");
    }

    public Task TakeAsync(NodePeer peer)
    {
        Fences.Add(peer);
        return Task.CompletedTask;
    }

    public void Expect(ImmutableArray<NodeRow> others) => Expected = others;

    public Task<IClusterSystem> StartAsync(MemberDependencies dependencies, NodeLease lease, ShardOwners owners) =>
        Task.FromResult(_run.Sharding.Start(dependencies, lease, owners));

    public Task LeaveAsync() => Task.CompletedTask;
}
