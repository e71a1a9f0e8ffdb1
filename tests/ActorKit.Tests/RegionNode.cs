using System.Collections.Immutable;
using System.Diagnostics.Metrics;
using System.Net;
using Akka.Actor;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Actors.Limits;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Shards;
using MailCluster.Cluster;
using MailCluster.Shared.Cluster;
using MailCluster.Testing;
using MailCluster.Testing.Cluster;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;

namespace MailCluster.ActorKit.Tests;

/// <summary>A cluster node in the test process, with a real shard region and Akka.Remote on a loopback port.</summary>
internal sealed class RegionNode : IShardResidents, IFenceTaker, IAsyncDisposable
{
    private static readonly TimeSpan LeaseDuration = TimeSpan.FromSeconds(10);

    private readonly ServiceProvider _services = new ServiceCollection().AddMetrics().BuildServiceProvider();
    private readonly IMeterFactory _meters;
    private readonly ActorSystem _local = PoolActors.Start();
    private readonly IPEndPoint _endpoint = FreePort.OnLoopback();
    private readonly string _name;
    private readonly ShardActors _entities;

    public RegionNode(string name, MemoryClusterStore tables, MemoryMailStore mail)
    {
        var (time, log) = (TimeProvider.System, NullLoggerFactory.Instance);
        _name = name;
        _meters = _services.GetRequiredService<IMeterFactory>();
        Links = new NodeLinks(new LinkOptions(), time, _meters, NullLogger<NodeLinks>.Instance);
        Member = new ClusterMember(
            tables, new NodeRegistration(name, _endpoint.ToString(), "1", WireFrames.Version),
            new MembershipOptions { LeaseDuration = LeaseDuration, LeavePatience = TimeSpan.FromSeconds(4) }, time,
            new ClusterMetrics(_meters), log);
        Relay = new EntityRelay(_local, Member.Owners, Links, new RelayOptions(), new AskMetrics(_meters), log);
        _entities = new ShardActors(_local) { Relay = Relay, Passivate = MailRegion.Passivate };
        Mailboxes = new MailboxRegion(
            _entities, mail, mail, new MailboxOptions { OpenDeadline = TimeSpan.FromMinutes(1) },
            new MailboxMetrics(_meters), log, homes: Member.Owners);
        Maildrops = new Maildrops(Mailboxes, new MaildropLinkOptions(), new MaildropMetrics(_meters));
        var patient = new SourceLimitOptions
        {
            AskDeadline = TimeSpan.FromMinutes(1),
            ClusterAskDeadline = TimeSpan.FromMinutes(1),
            GatherTime = TimeSpan.FromMinutes(1),
            IdleTimeout = TimeSpan.FromSeconds(2),
            Logons = new LogonLimitOptions { FailuresPerUser = 2 },
        };
        Limits = new SourceLimits(_entities, patient, new LimitsMetrics(_meters), log);
    }

    public NodeLinks Links { get; }

    public ClusterMember Member { get; }

    public EntityRelay Relay { get; }

    public MailboxRegion Mailboxes { get; }

    public Maildrops Maildrops { get; }

    public SourceLimits Limits { get; }

    public IActorRef Region => (IActorRef)Links.Region!;

    public int ShardGroups =>
        Enumerable.Range(0, ShardGroup.Count).Count(number => Owns(new ShardGroup(number).Shards[0]));

    public bool Owns(ShardId shard) => Member.Owners.Find(shard).Kind == HomeKind.Here;

    public async Task StartAsync()
    {
        var self = await Member.JoinAsync(CancellationToken.None);
        var table = await Member.ReadFirstAsync(CancellationToken.None);
        var identity = new ClusterIdentity(
            new ClusterAddress(_endpoint, _endpoint.ToString(), IsTls: false), new(table.Cluster, self, _name),
            NodeSetup.Of(_local), _entities);
        await Member.StartAsync(new ClusterSystems(identity, Links), new ShardResidents(this, Limits.Residents!), this);
    }

    public void NodesChanged(ImmutableArray<NodeRow> nodes)
    {
    }

    public void Arrived(ImmutableArray<ShardEpoch> shards)
    {
    }

    public Task LeaveAsync(ImmutableArray<ShardEpoch> shards, CancellationToken cancellationToken) =>
        Mailboxes.LeaveAsync(shards.Select(shard => shard.Shard.Number).ToHashSet(), cancellationToken);

    public void Left(ImmutableArray<ShardEpoch> shards) => Mailboxes.Left(shards);

    public Task TakeAsync(NodePeer peer) => Task.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        await Member.DisposeAsync();
        await Links.DisposeAsync();
        await _local.Terminate();
        await _services.DisposeAsync();
    }
}
