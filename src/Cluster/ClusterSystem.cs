using System.Collections.Immutable;
using Akka.Actor;
using Akka.Cluster;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Runtime;
using MailCluster.Shared.Cluster;

namespace MailCluster.Cluster;

/// <summary>
/// The ActorSystem that is a member of the Akka cluster under one lease. It is replaced if other nodes declare this
/// node dead. Client sessions run in another actor system and stay connected.
/// </summary>
internal sealed class ClusterSystem : IClusterSystem
{
    private static readonly TimeSpan s_longestEnd = TimeSpan.FromSeconds(10);

    /// <summary>The region can learn slightly before this class that its node has been removed.</summary>
    private static readonly TimeSpan s_removalLag = TimeSpan.FromSeconds(2);

    private readonly MemberDependencies _dependencies;
    private readonly NodeLease _lease;
    private readonly NodeLinks _links;
    private readonly ShardOwners _owners;
    private readonly ClusterIdentity _identity;
    private readonly ShardClaims _claims;
    private readonly ActorSystem _system;
    private readonly Akka.Cluster.Cluster _cluster;
    private readonly ShutdownGuard _guard;
    private readonly MembershipCheck _membership;
    private readonly PlacementCheck _placement;
    private readonly TaskCompletionSource _joinAbandoned = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly long[] _knownEpochs = new long[ShardGroup.Count];
    private readonly long[] _wokenAt = new long[ShardGroup.Count];
    private IActorRef _region = ActorRefs.Nobody;
    private volatile ImmutableHashSet<Address> _draining = [];
    private long _reportedMissing;
    private int _memberCount;
    private volatile bool _hasJoined;
    private volatile bool _isEnding;
    private volatile bool _hasRegionStopped;

    private ClusterSystem(
        MemberDependencies dependencies, NodeLease lease, ShardOwners owners, ClusterIdentity identity, NodeLinks links)
    {
        _dependencies = dependencies;
        _links = links;
        _lease = lease;
        _owners = owners;
        _identity = identity;
        _claims = new(dependencies, lease, owners);
        TransportBuffers.Configure();
        _system = NodeActors.Create(
            ClusterAddress.System, identity.Node,
            ClusterSettings.Of(lease.Self, dependencies.Options, identity.Address),
            [new ClusterSetup(_claims), .. links.Setups(identity.Entities.Relay!, identity.Identity.Cluster)]);
        _cluster = Akka.Cluster.Cluster.Get(_system);
        _guard = new ShutdownGuard(_system);
        _membership = new(lease.Self, dependencies.Options.LeaseDuration * 2, dependencies.Time);
        _placement = new(
            dependencies.Options.LeaseDuration, dependencies.Time,
            (shard, owner) => ClusterLog.Misplaced(dependencies.Log, shard, $"{owner.Host}:{owner.Port}"));
    }

    public ImmutableArray<NodePeer> MissingMembers => _membership.Missing;

    public bool IsJoinAbandoned => _joinAbandoned.Task.IsCompleted;

    public bool HasRegionFailed => _hasRegionStopped && !_isEnding && _lease.IsGoing
        && _cluster is { IsTerminated: false, SelfMember.Status: MemberStatus.Up };

    public static async Task<ClusterSystem> StartAsync(
        MemberDependencies dependencies, NodeLease lease, ShardOwners owners, ClusterIdentity identity, NodeLinks links)
    {
        // Akka blocks the creating thread until its port is open.
        var made =
            await Task.Run(() => new ClusterSystem(dependencies, lease, owners, identity, links)).ConfigureAwait(false);
        made._region = await MailRegion.StartAsync(
            made._system, identity.Entities, made._claims,
            new ShardPlacement(address => made._draining.Contains(address), made._placement, dependencies.Time))
            .ConfigureAwait(false);
        links.Join(identity.Identity with { Self = lease.Self }, made._system, identity.Entities.Relay!);
        made._system.ActorOf(Props.Create<ClusterPace>(links, dependencies.Time), "pace");
        return made;
    }

    /// <summary>
    /// Joins through the members listed in the table. It first waits for links to all live members, because a node that
    /// some cannot reach would be removed again. If there are no members, one node founds the cluster.
    /// </summary>
    public async Task JoinAsync(CancellationToken cancellationToken)
    {
        var since = _dependencies.Time.GetTimestamp();
        while (!await TryJoinAsync(since, cancellationToken).ConfigureAwait(false))
        {
            await Task.Delay(_dependencies.Options.RetryAfter, _dependencies.Time, cancellationToken)
                .ConfigureAwait(false);
        }

        _hasJoined = true;
        _links.Region = _region;
        _ = WatchRegionAsync();
        _system.Scheduler.Advanced.ScheduleRepeatedly(
            _dependencies.Options.RetryAfter, _dependencies.Options.RetryAfter, WakeAfterRemoval);
    }

    /// <summary>Passes a freshly read cluster table to Akka's shard placement and downing.</summary>
    public void WasRead(ClusterTable table, ImmutableArray<ShardTenure> contradicted)
    {
        _draining =
        [
            .. table.Nodes.Where(node => node.State == NodeState.Draining)
                .Select(node => ClusterAddress.Of(node.Address, _identity.Address.IsTls)).OfType<Address>(),
        ];
        _placement.WasRead(OwnersIn(table));
        _claims.Settle(contradicted);
        if (_lease.IsGood)
        {
            _system.EventStream.Publish(table);
            CheckMembership(table);
            Wake();
        }
    }

    /// <remarks>An actor system can join only once, so one whose join is stuck must be replaced too.</remarks>
    public Task EndedAsync() => Task.WhenAny(_system.WhenTerminated, _joinAbandoned.Task);

    /// <summary>
    /// Terminates the actor system within a time limit, leaving the cluster gracefully if others remain.
    /// </summary>
    /// <param name="isPlanned">
    /// False skips the graceful leave, as when the other nodes have already dropped this one.
    /// </param>
    public async Task EndAsync(bool isPlanned)
    {
        _isEnding = true;
        _links.Region = null;
        _identity.Entities.Relay!.RegionStopped();
        try
        {
            if (isPlanned && _hasJoined && _cluster.State.Members.Count > 1)
            {
                _guard.Release();
                await CoordinatedShutdown.Get(_system).Run(CoordinatedShutdown.ClusterLeavingReason.Instance)
                    .WaitAsync(s_longestEnd, _dependencies.Time).ConfigureAwait(false);
            }

            await _system.Terminate().WaitAsync(s_longestEnd, _dependencies.Time).ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            ClusterLog.Fault(_dependencies.Log, failure);
            await _system.Terminate().WaitAsync(s_longestEnd, _dependencies.Time)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task WatchRegionAsync()
    {
        _ = await _region.WatchAsync().ConfigureAwait(false);
        await Task.Delay(s_removalLag, _dependencies.Time).ConfigureAwait(false);
        _hasRegionStopped = true;
        if (HasRegionFailed)
        {
            ClusterLog.RegionStopped(_dependencies.Log);
        }
    }

    private async Task<bool> TryJoinAsync(long since, CancellationToken cancellationToken)
    {
        if (_owners.Table is not { } table || !_lease.IsGood)
        {
            return false;
        }

        ImmutableArray<NodeRow> members =
        [
            .. table.Nodes.Where(node => node.State is NodeState.Up or NodeState.Draining
                && node.LeaseLeft > TimeSpan.Zero && node.Id != _lease.Self.Id),
        ];
        if (members.IsEmpty)
        {
            return await TryFoundAsync(cancellationToken).ConfigureAwait(false);
        }

        // Do not wait for a node that was just killed: it still has a lease, but has stopped renewing it.
        var missing = members.Where(node => _owners.Leases.IsRenewing(node) && !_links.IsUp(node.Peer)).ToList();
        if (missing.Count > 0)
        {
            Missing(missing, since);
            return false;
        }

        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(_dependencies.Options.LeaseDuration * 2);
        try
        {
            await _cluster.JoinSeedNodesAsync(
                members.Select(node => ClusterAddress.Of(node.Address, _identity.Address.IsTls)).OfType<Address>(),
                timeout.Token).ConfigureAwait(false);
            return true;
        }
        catch (Exception failure) when (!cancellationToken.IsCancellationRequested && !_cluster.IsTerminated
            && failure is ClusterJoinFailedException or OperationCanceledException)
        {
            // The seed nodes may be gone by now, and Akka would retry them forever.
            return false;
        }
    }

    private async Task<bool> TryFoundAsync(CancellationToken cancellationToken)
    {
        try
        {
            using var timeout = _dependencies.Timeout();
            if (!await _dependencies.Store.FoundAsync(_lease.Self, timeout.Token).ConfigureAwait(false))
            {
                return false;
            }
        }
        catch (Exception failure)
        {
            ClusterLog.JoinFailed(_dependencies.Log, failure.Message);
            return false;
        }

        ClusterLog.Founds(_dependencies.Log);
        await _cluster.JoinAsync(_cluster.SelfAddress, cancellationToken).ConfigureAwait(false);
        return true;
    }

    private Dictionary<string, GroupOwner> OwnersIn(ClusterTable table)
    {
        var addresses = table.Nodes.Where(static node => node.State != NodeState.Down)
            .ToDictionary(static node => node.Peer, node => ClusterAddress.Of(node.Address, _identity.Address.IsTls));
        Dictionary<string, GroupOwner> owners = new(ShardGroup.Count);
        for (var number = 0; number < table.Shards.Length / ShardGroup.Size; number++)
        {
            if (table.Shards[number * ShardGroup.Size] is { Owner: { } owner, Epoch: var epoch }
                && addresses.GetValueOrDefault(owner) is { } address)
            {
                owners[MailExtractor.ShardIdOf(new(number))] = new(address, epoch);
            }
        }

        return owners;
    }

    private void CheckMembership(ClusterTable table)
    {
        var (members, wasMissing) = (_cluster.State.Members, _membership.Missing);
        _membership.Compare(
            table.Nodes.Where(node => _links.IsUp(node.Peer)), With(MemberStatus.Joining),
            With(MemberStatus.Up).ToHashSet());
        foreach (var peer in _membership.Missing.Except(wasMissing))
        {
            ClusterLog.NotMember(_dependencies.Log, peer.Id.Value, peer.Incarnation.Value);
        }

        if (_membership.IsJoinStuck)
        {
            _joinAbandoned.TrySetResult();
        }

        IEnumerable<NodePeer> With(MemberStatus status) =>
            members.Where(member => member.Status == status).Select(MemberIdentity.Of).OfType<NodePeer>();
    }

    /// <summary>Periodically logs the nodes that have no link yet. The links log their own reasons.</summary>
    private void Missing(List<NodeRow> missing, long since)
    {
        var from = _reportedMissing == 0 ? since : _reportedMissing;
        if (_dependencies.Time.GetElapsedTime(
            from) > _dependencies.Options.LeaseDuration * (_reportedMissing == 0 ? 1 : 10))
        {
            _reportedMissing = _dependencies.Time.GetTimestamp();
            ClusterLog.JoinWaits(
                _dependencies.Log, string.Join(", ", missing.Select(node => $"{node.Name} ({node.Address})")));
        }
    }

    /// <summary>
    /// Requests the unowned shards again after Akka removes a node: earlier requests went to the dead node.
    /// </summary>
    private void WakeAfterRemoval()
    {
        var members = _cluster.State.Members.Count;
        if (Interlocked.Exchange(ref _memberCount, members) > members)
        {
            Array.Clear(_wokenAt);
            Wake();
        }
    }

    /// <summary>
    /// Asks Akka to start every shard group that has no owner. All groups must run, even those without traffic. It also
    /// makes the region look up every group that has moved, so that no request has to wait for the coordinator.
    /// </summary>
    private void Wake()
    {
        if (!_hasJoined || !_lease.IsGood || _owners.Table is not { } table)
        {
            return;
        }

        var now = _dependencies.Time.GetTimestamp();
        foreach (var group in table.Shards.Where(static row => row.Owner is null)
            .Select(static row => ShardGroup.Of(row.Shard)).Distinct())
        {
            ref var last = ref _wokenAt[group.Number];
            if (last == 0 || _dependencies.Time.GetElapsedTime(last) > _dependencies.Options.PollEvery)
            {
                last = now;
                _region.Tell(MailRegion.Start(group));
            }
        }

        for (var number = 0; number < table.Shards.Length / ShardGroup.Size; number++)
        {
            if (table.Shards[number * ShardGroup.Size] is { Owner: not null, Epoch: var epoch }
                && Interlocked.Exchange(ref _knownEpochs[number], epoch) != epoch)
            {
                _region.Tell(MailRegion.Start(new ShardGroup(number)));
            }
        }
    }
}
