using System.Collections.Immutable;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Limits;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Cluster;
using MailCluster.Simulation.Store;
using MailCluster.Testing;
using MailCluster.Testing.Cluster;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace MailCluster.Simulation;

/// <summary>A cluster node across all restarts of its process.</summary>
internal sealed class Node
{
    private static readonly TimeSpan StartPause = TimeSpan.FromMilliseconds(300);

    private readonly World _world;
    private readonly Chance _chance;
    private readonly TimeSpan _lease;
    private bool _isCutOff;
    private TimeSpan _skew;

    public Node(World world, int number)
    {
        _world = world;
        _chance = world.Chance.Split();
        _lease = world.Plan.Leases[number % world.Plan.Leases.Length];
        Name = $"node{number}";
        Directory = new DataDirectory(world);
        Process = new SimulatedProcess(world.Scheduler);
        Start();
    }

    public string Name { get; }

    public DataDirectory Directory { get; set; }

    public SimulatedProcess Process { get; private set; }

    /// <summary>Null until the node has joined the cluster.</summary>
    public NodeParts? Parts { get; private set; }

    public NodeId Id => Parts?.Member.Owners.Self.Id ?? default;

    public bool IsLeaving { get; private set; }

    public bool TakesClients => !Process.IsDead && !IsLeaving && Parts is { IsStarted: true };

    public bool IsCutOff
    {
        get => _isCutOff;
        set
        {
            _isCutOff = value;
            Parts?.CutOff(value);
        }
    }

    public TimeSpan ClockSkew
    {
        get => _skew;
        set
        {
            _skew = value;
            Process.ClockSkew = value;
        }
    }

    public void Start()
    {
        if (Parts is not null && !Process.IsDead)
        {
            return;
        }

        Process = new SimulatedProcess(_world.Scheduler) { ClockSkew = _skew };
        Parts = null;
        IsLeaving = false;
        Process.Post(() => _ = LiveAsync(Process));
    }

    public void Kill()
    {
        _world.Events.Add($"kill {Name}");
        Process.Kill();
        Parts?.Ended();
        _world.Permits.Died(Process);
    }

    public void Pause()
    {
        _world.Events.Add($"pause {Name}");
        Process.Pause();
    }

    public void Resume()
    {
        if (Process.IsPaused)
        {
            _world.Events.Add($"resume {Name}");
            Process.Resume();
        }
    }

    /// <summary>Drains the node as SIGTERM does, and completes when its process has exited.</summary>
    public async Task LeaveAsync()
    {
        _world.Events.Add($"drain {Name}");
        IsLeaving = true;
        try
        {
            var parts = Parts;
            await Process.CallAsync(() => parts!.DrainAsync());
        }
        catch (ProcessEndedException)
        {
            // The process was killed while it was draining.
        }

        Kill();
    }

    /// <summary>Runs the node like a system service, which is restarted if the database is unreachable.</summary>
    private async Task LiveAsync(SimulatedProcess process)
    {
        while (true)
        {
            var parts = new NodeParts(_world, Name, _lease, process, _chance.Split(), Directory);
            parts.CutOff(_isCutOff);
            Parts = parts;
            try
            {
                await parts.StartAsync();
                return;
            }
            catch (Exception failure) when (failure is StoreUnavailableException or NodeNameTakenException)
            {
                parts.Ended();
                await Task.Delay(StartPause, process.Time);
            }
        }
    }
}

/// <summary>The server components that run in one process, wired together as in the real program.</summary>
internal sealed class NodeParts : IFenceTaker, IClusterSystems, IAsyncDisposable
{
    /// <summary>Limits the backoff to a time that a run can wait for.</summary>
    private static readonly SpoolOptions SpoolPaces = new() { MaxBackoff = TimeSpan.FromSeconds(5) };

    private readonly World _world;
    private readonly SimulatedProcess _process;
    private readonly Chance _chance;
    private readonly NodeClusterStore _clusterStore;
    private readonly ILoggerFactory _log;
    private NodeLinks? _links;
    private bool _isCutOff;

    public NodeParts(
        World world, string name, TimeSpan lease, SimulatedProcess process, Chance chance, DataDirectory directory)
    {
        _world = world;
        _process = process;
        _chance = chance;
        _log = world.LogOf(name);
        _clusterStore = new NodeClusterStore(world.Tables.Connect(), process);
        Member = new ClusterMember(
            _clusterStore, new NodeRegistration(name, name + ":7000", "1.0", WireFrames.Version),
            new MembershipOptions { LeaseDuration = lease }, process.Time, new ClusterMetrics(world.Meters), _log,
            directory.TryLock(process));
    }

    public ClusterMember Member { get; }

    /// <summary>The unreachable nodes. In the real program, Akka detects them.</summary>
    public ImmutableArray<NodePeer> Silent => _links!.Silent;

    public NodeStore Store { get; private set; } = null!;

    public SimulatedSettings? Settings { get; private set; }

    public MessageAcceptor Acceptor { get; private set; } = null!;

    public Maildrops Maildrops { get; private set; } = null!;

    public OpenFolders Folders { get; private set; } = null!;

    public SourceLimits Limits { get; private set; } = null!;

    /// <summary>The number of IMAP commands in progress, which a drain lets finish.</summary>
    public int Commands { get; set; }

    public bool IsStarted { get; private set; }

    public async Task StartAsync()
    {
        var peer = await Member.JoinAsync(CancellationToken.None);

        // Read the table before shards arrive, or their owner will not wait for the other nodes' connection counts.
        _ = await Member.ReadFirstAsync(CancellationToken.None);
        var (meters, log, time) = (_world.Meters, _log, _process.Time);
        Store = new NodeStore(_world.Database, _process, peer, _chance) { IsCutOff = _isCutOff };
        var system = SimulatedActors.Start(_process.Post, time, log, meters);
        var transport = new SimulatedTransport(_world.Network, peer, Member.Owners, system, meters, log)
        {
            Process = _process.Deliver,
        };
        _links = new NodeLinks(_world.Network, transport, _process);
        var shards = transport.Entities;
        var region = new MailboxRegion(
            shards, Store, Store.Committer, new MailboxOptions(), new MailboxMetrics(meters), log, null, Member.Owners);
        Maildrops = new Maildrops(region, new MaildropLinkOptions(), new MaildropMetrics(meters));
        Folders = new OpenFolders(new NodeFolderStore(Store, _world.Database.Rows), region);
        Settings = _world.Features.SettingsOf(Store, time);
        var delivery = SimulatedDelivery.Start(region, Store, Store, meters, log, SpoolPaces, Folders, Settings);
        var spool = delivery.GetRequiredService<Spool>();
        Acceptor = delivery.GetRequiredService<MessageAcceptor>();
        Limits = new SourceLimits(shards, new SourceLimitOptions(), new LimitsMetrics(meters), log);
        var residents = new ShardResidents(new MailResidents(region, spool), Limits.Residents!);
        await Member.StartAsync(this, residents, this);
        IsStarted = true;
    }

    /// <summary>Called when the node has rejoined under a new incarnation.</summary>
    public Task TakeAsync(NodePeer peer)
    {
        Store.Self = peer;
        return Task.CompletedTask;
    }

    public void Expect(ImmutableArray<NodeRow> others) => _links!.Expect(others);

    public Task<IClusterSystem> StartAsync(MemberDependencies dependencies, NodeLease lease, ShardOwners owners)
    {
        _links!.Take(lease.Self);
        return Task.FromResult(_world.Sharding.Start(dependencies, lease, owners));
    }

    /// <summary>The links close before the node leaves the Akka cluster.</summary>
    public Task LeaveAsync()
    {
        Ended();
        return Task.CompletedTask;
    }

    public void CutOff(bool isCutOff)
    {
        _isCutOff = isCutOff;
        _clusterStore.IsCutOff = isCutOff;
        if (IsStarted)
        {
            Store.IsCutOff = isCutOff;
        }
    }

    public async Task<bool> DrainAsync()
    {
        using var timeout = new CancellationTokenSource(_world.Plan.Leases.Max() * 8, _process.Time);
        var isDrained = await Member.DrainAsync(timeout.Token);
        await _world.Permits.ClosedAsync(_process, timeout.Token);
        while (Commands > 0 && !timeout.IsCancellationRequested)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(50), _process.Time);
        }

        await DisposeAsync();
        return isDrained;
    }

    /// <summary>Disposes only the member. The other components end with the simulated process.</summary>
    public ValueTask DisposeAsync() => Member.DisposeAsync();

    /// <summary>Makes the exit of the process visible to the other nodes.</summary>
    public void Ended() => _links?.Crash();
}
