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

    private readonly MemberDependencies _parts;
    private readonly NodeLease _lease;
    private readonly NodeLinks _links;
    private readonly ShardOwners _homes;
    private readonly ClusterPlace _place;
    private readonly ShardClaims _claims;
    private readonly ActorSystem _system;
    private readonly Akka.Cluster.Cluster _cluster;
    private readonly ShutdownGuard _guard;
    private readonly long[] _knownEpochs = new long[ShardGroup.Count];
    private readonly long[] _wokenAt = new long[ShardGroup.Count];
    private IActorRef _region = ActorRefs.Nobody;
    private volatile ImmutableHashSet<Address> _draining = [];
    private long _saidMissing;
    private int _memberCount;
    private volatile bool _hasJoined;

    private ClusterSystem(
        MemberDependencies parts, NodeLease lease, ShardOwners homes, ClusterPlace place, NodeLinks links)
    {
        _parts = parts;
        _links = links;
        _lease = lease;
        _homes = homes;
        _place = place;
        _claims = new(parts, lease, homes);
        _system = NodeActors.Create(
            ClusterAddress.System, place.Node,
            ClusterSettings.Of(lease.Self, parts.Options.LeaseDuration, place.Address),
            [new ClusterSetup(_claims), .. links.Setups(place.Entities.Relay!, place.Identity.Cluster)]);
        _cluster = Akka.Cluster.Cluster.Get(_system);
        _guard = new ShutdownGuard(_system);
    }

    public static async Task<ClusterSystem> StartAsync(
        MemberDependencies parts, NodeLease lease, ShardOwners homes, ClusterPlace place, NodeLinks links)
    {
        // Akka blocks the creating thread until its port is open.
        var made = await Task.Run(() => new ClusterSystem(parts, lease, homes, place, links)).ConfigureAwait(false);
        made._region = await MailRegion.StartAsync(
            made._system, place.Entities, made._claims, address => made._draining.Contains(address))
            .ConfigureAwait(false);
        links.Join(place.Identity with { Self = lease.Self }, made._system, place.Entities.Relay!);
        return made;
    }

    /// <summary>
    /// Joins through the members listed in the table. It first waits for links to all live members, because a node that
    /// some cannot reach would be removed again. If there are no members, one node founds the cluster.
    /// </summary>
    public async Task JoinAsync(CancellationToken cancellationToken)
    {
        var since = _parts.Time.GetTimestamp();
        while (!await TryJoinAsync(since, cancellationToken).ConfigureAwait(false))
        {
            await Task.Delay(_parts.Options.RetryAfter, _parts.Time, cancellationToken).ConfigureAwait(false);
        }

        _hasJoined = true;
        _links.Region = _region;
        _system.Scheduler.Advanced.ScheduleRepeatedly(
            _parts.Options.RetryAfter, _parts.Options.RetryAfter, WakeAfterRemoval);
    }

    /// <summary>Passes a freshly read cluster table to Akka's shard placement and downing.</summary>
    public void WasRead(ClusterTable table, ImmutableArray<ShardTenure> contradicted)
    {
        _draining =
        [
            .. table.Nodes.Where(node => node.State == NodeState.Draining)
                .Select(node => ClusterAddress.Of(node.Address, _place.Address.IsTls)).OfType<Address>(),
        ];
        _claims.Settle(contradicted);
        if (_lease.IsGood)
        {
            _system.EventStream.Publish(table);
            Wake();
        }
    }

    /// <summary>Completes when the actor system has terminated, for any reason.</summary>
    public Task EndedAsync() => _system.WhenTerminated;

    /// <summary>
    /// Terminates the actor system within a time limit, leaving the cluster gracefully if others remain.
    /// </summary>
    /// <param name="isPlanned">
    /// False skips the graceful leave, as when the other nodes have already dropped this one.
    /// </param>
    public async Task EndAsync(bool isPlanned)
    {
        _links.Region = null;
        _place.Entities.Relay!.RegionStopped();
        try
        {
            if (isPlanned && _hasJoined && _cluster.State.Members.Count > 1)
            {
                _guard.Release();
                await CoordinatedShutdown.Get(_system).Run(CoordinatedShutdown.ClusterLeavingReason.Instance)
                    .WaitAsync(s_longestEnd, _parts.Time).ConfigureAwait(false);
            }

            await _system.Terminate().WaitAsync(s_longestEnd, _parts.Time).ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            ClusterLog.Fault(_parts.Log, failure);
            await _system.Terminate().WaitAsync(s_longestEnd, _parts.Time)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<bool> TryJoinAsync(long since, CancellationToken cancellationToken)
    {
        if (_homes.Table is not { } table || !_lease.IsGood)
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
        var missing = members.Where(
            node => node.LeaseLeft > _parts.Options.LeaseDuration / 2 && !_links.IsUp(node.Peer)).ToList();
        if (missing.Count > 0)
        {
            Missing(missing, since);
            return false;
        }

        using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        patience.CancelAfter(_parts.Options.LeaseDuration * 2);
        try
        {
            await _cluster.JoinSeedNodesAsync(
                members.Select(node => ClusterAddress.Of(node.Address, _place.Address.IsTls)).OfType<Address>(),
                patience.Token).ConfigureAwait(false);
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
            using var patience = _parts.Patience();
            if (!await _parts.Store.FoundAsync(_lease.Self, patience.Token).ConfigureAwait(false))
            {
                return false;
            }
        }
        catch (Exception failure)
        {
            ClusterLog.JoinFailed(_parts.Log, failure.Message);
            return false;
        }

        ClusterLog.Founds(_parts.Log);
        await _cluster.JoinAsync(_cluster.SelfAddress, cancellationToken).ConfigureAwait(false);
        return true;
    }

    /// <summary>Periodically logs the nodes that have no link yet. The links log their own reasons.</summary>
    private void Missing(List<NodeRow> missing, long since)
    {
        var from = _saidMissing == 0 ? since : _saidMissing;
        if (_parts.Time.GetElapsedTime(from) > _parts.Options.LeaseDuration * (_saidMissing == 0 ? 1 : 10))
        {
            _saidMissing = _parts.Time.GetTimestamp();
            ClusterLog.JoinWaits(
                _parts.Log, string.Join(", ", missing.Select(node => $"{node.Name} ({node.Address})")));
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
        if (!_hasJoined || !_lease.IsGood || _homes.Table is not { } table)
        {
            return;
        }

        var now = _parts.Time.GetTimestamp();
        foreach (var group in table.Shards.Where(static row => row.Owner is null)
            .Select(static row => ShardGroup.Of(row.Shard)).Distinct())
        {
            ref var last = ref _wokenAt[group.Number];
            if (last == 0 || _parts.Time.GetElapsedTime(last) > _parts.Options.PollEvery)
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
