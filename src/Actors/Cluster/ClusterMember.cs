using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Cluster;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Cluster;

/// <summary>
/// Manages this node's cluster membership. The node obtains a lease in the database and is a member of the Akka cluster
/// while it holds that lease. It rejoins if another node declares it dead.
/// </summary>
internal sealed class ClusterMember : IAsyncDisposable
{
    private readonly MemberDependencies _dependencies;
    private readonly Joining _joining;
    private readonly IIncarnationRecord? _record;
    private readonly TableWatch _watch;
    private readonly DeadNodes _dead;
    private readonly TakerWait _takers;
    private readonly CancellationTokenSource _stop = new();
    private readonly CancellationTokenSource _stopRenewing = new();
    private readonly TaskCompletionSource _stopped = new();
    private readonly TaskCompletionSource<bool> _drained = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private IFenceTaker _fence = null!;
    private IClusterSystems? _systems;
    private HeldLease? _held;
    private volatile IClusterSystem? _system;
    private Task _watching = Task.CompletedTask;
    private Task _living = Task.CompletedTask;
    private ITimer? _clock;
    private int _state = (int)NodeState.Joining;
    private bool _wasGood = true;
    private volatile bool _isReporting;
    private long _outsideSince;
    private volatile NodeMembership _membership;

    public ClusterMember(
        IClusterStore store, NodeRegistration registration, MembershipOptions options, TimeProvider time,
        ClusterMetrics metrics, ILoggerFactory log, IIncarnationRecord? record = null)
    {
        _dependencies = new(store, options, time, metrics, log.CreateLogger("MailCluster.Cluster"));
        _joining = new(_dependencies, registration, record);
        _record = record;
        Owners = new(metrics);
        _watch = new(_dependencies, WasRead);
        _takers = new(time, options.LeaseDuration);
        _dead = new(_dependencies, _watch.Hint);
        metrics.HasRegionFailed = () => HasRegionFailed;
        store.Changed += _watch.Hint;
    }

    /// <summary>Raised once when another node or an administrator requests that this node drain and exit.</summary>
    public event Action? DrainRequested;

    public ShardOwners Owners { get; }

    /// <summary>Time until this node stops serving; negative if it already has. Null if it has no lease.</summary>
    public TimeSpan? LeaseLeft => Owners.Lease?.Left;

    /// <inheritdoc cref="NodeLease.HasLapsed"/>
    public bool HasLeaseLapsed => _held is { Lease.HasLapsed: true };

    /// <summary>True if the other nodes have taken over this node's shards and it has not rejoined yet.</summary>
    public bool IsGivenUp => _systems is not null && _system is null;

    /// <summary>True if only a restart helps. A draining node exits by itself, and must not be killed.</summary>
    public bool HasRegionFailed => State == NodeState.Up && _system is { HasRegionFailed: true };

    public NodeMembership Membership => _membership;

    /// <summary>True from the moment that the node leaves because of a network partition until it rejoins.</summary>
    public bool IsCutOff { get; private set; }

    public ImmutableArray<NodePeer> Silent => _systems?.Silent ?? [];

    private NodeState State => (NodeState)Volatile.Read(ref _state);

    /// <summary>
    /// Registers the node and starts renewing its lease; it owns no shards yet. If a previous run of this node still
    /// has a lease, waits for that lease to expire.
    /// </summary>
    /// <exception cref="NodeNameTakenException">A running node has the same name.</exception>
    /// <exception cref="StoreUnavailableException">The database did not respond within the time allowed.</exception>
    public async Task<NodePeer> JoinAsync(CancellationToken cancellationToken)
    {
        _dependencies.Metrics.Is(NodeState.Joining);
        Take(await _joining.JoinAsync(cancellationToken));
        _watching = _watch.RunAsync(_stop.Token);
        _clock = _dependencies.Time.CreateTimer(
            _ => WatchLease(), null, _dependencies.Options.PollEvery, _dependencies.Options.PollEvery);
        return _held!.Lease.Self;
    }

    /// <summary>
    /// Waits for the first read of the cluster table after <see cref="JoinAsync"/>, even if the database is slow.
    /// </summary>
    public async Task<ClusterTable> ReadFirstAsync(CancellationToken cancellationToken)
    {
        while (Owners.Table is null)
        {
            await Task.Delay(_dependencies.Options.ReadPause, _dependencies.Time, cancellationToken);
        }

        return Owners.Table;
    }

    /// <summary>
    /// Opens the cluster port and starts accepting shards. Call once, after <see cref="ReadFirstAsync"/>: a shard
    /// owner must know the other nodes to count their connections. Throws if the port cannot be opened or the
    /// certificates cannot be used.
    /// </summary>
    public async Task StartAsync(IClusterSystems systems, IShardResidents residents, IFenceTaker fence)
    {
        (_systems, _fence) = (systems, fence);
        Owners.House(residents);
        var held = _held!;
        _living = LiveAsync(systems, held, await systems.StartAsync(_dependencies, held.Lease, Owners));
    }

    /// <summary>
    /// Hands all shards to other nodes. Returns false if no node can take them, the lease was lost, or
    /// <paramref name="cancellationToken"/> was cancelled.
    /// </summary>
    public async Task<bool> DrainAsync(CancellationToken cancellationToken)
    {
        if (Become(NodeState.Draining))
        {
            ClusterLog.Draining(_dependencies.Log, CountOwn());
            _ = WriteAsync(NodeState.Draining, _held);
        }

        await using (cancellationToken.Register(() => _drained.TrySetResult(false)))
        {
            return await _drained.Task;
        }
    }

    /// <summary>
    /// Stops serving and marks the node as down, which frees its remaining shards at once. Has a time limit.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        if (_stop.IsCancellationRequested)
        {
            return;
        }

        Cancel(_stop);
        _stopped.SetResult();
        _dependencies.Store.Changed -= _watch.Hint;
        if (_clock is { } clock)
        {
            await clock.DisposeAsync();
        }

        _drained.TrySetResult(false);
        await _watching;
        await _living;

        // Leaving the Akka cluster can take longer than a lease, and the others must not declare this node dead.
        Cancel(_stopRenewing);
        if (_held is { } held && !held.Lost.IsCompletedSuccessfully)
        {
            Owners.End();
            await DownAsync(held.Lease);
        }

        _dependencies.Metrics.Is(NodeState.Down);
    }

    /// <summary>Runs the cluster's actor system, and replaces it after each rejoin, until the node stops.</summary>
    private async Task LiveAsync(IClusterSystems systems, HeldLease held, IClusterSystem system)
    {
        while (true)
        {
            _system = system;
            var isGivenUp = await IsGivenUpAsync(held, system);
            if (!isGivenUp)
            {
                // The node is stopping. Close the links last: connected clients still send requests over them.
                var isEmpty = CountOwn() == 0;
                if (!isEmpty)
                {
                    Owners.End();
                    await DownAsync(held.Lease);
                }

                await systems.LeaveAsync();
                await system.EndAsync(isPlanned: isEmpty);
                return;
            }

            _system = null;
            _membership = _membership == NodeMembership.Starting ? _membership : NodeMembership.Rejoining;
            IsCutOff |= held.Outside.Task.IsCompleted;
            held.Lease.End();
            _dependencies.Metrics.Moved("lost", CountOwn());
            Owners.End();
            await system.EndAsync(isPlanned: false);
            if (State == NodeState.Draining || await RejoinAsync(systems) is not { } next)
            {
                _drained.TrySetResult(false);
                return;
            }

            (held, system) = next;
        }
    }

    /// <summary>
    /// Returns true when the lease is lost, Akka terminates the actor system, or the other nodes are unreachable.
    /// Returns false when the node is stopping.
    /// </summary>
    private async Task<bool> IsGivenUpAsync(HeldLease held, IClusterSystem system)
    {
        using var life = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token);
        var ended = Task.WhenAny(held.Lost, held.Outside.Task, system.EndedAsync(), _stopped.Task);
        try
        {
            var joining = system.JoinAsync(life.Token);
            if (await Task.WhenAny(joining, ended) == joining)
            {
                await joining;
                (_membership, IsCutOff) = (NodeMembership.Member, false);
                if (Become(NodeState.Up))
                {
                    ClusterLog.Up(_dependencies.Log);
                }

                _ = WriteAsync(NodeState.Up, held);
            }
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            // The node is stopping before it became a member.
        }
        catch (Exception failure)
        {
            ClusterLog.Fault(_dependencies.Log, failure);
        }

        var end = await ended;
        Cancel(life);
        if (end == _stopped.Task)
        {
            return false;
        }

        if (end == held.Lost)
        {
            ClusterLog.Lost(_dependencies.Log, held.Lease.Self.Incarnation.Value);
        }
        else
        {
            if (system.IsJoinAbandoned)
            {
                ClusterLog.JoinStuck(_dependencies.Log);
            }
            else if (end != held.Outside.Task)
            {
                ClusterLog.TakenOut(_dependencies.Log);
            }

            // Mark the node as down, so that its shards are freed without waiting for the lease to expire.
            held.Lease.End();
            await DownAsync(held.Lease);
        }

        return true;
    }

    /// <summary>Joins again with a new lease and actor system; null if the node stops meanwhile.</summary>
    private async Task<(HeldLease, IClusterSystem)?> RejoinAsync(IClusterSystems systems)
    {
        _ = Become(NodeState.Joining);
        try
        {
            Take(await _joining.JoinAgainAsync(_stop.Token));
            var held = _held!;
            while (true)
            {
                try
                {
                    await _fence.TakeAsync(held.Lease.Self);
                    return (held, await systems.StartAsync(_dependencies, held.Lease, Owners));
                }
                catch (Exception failure) when (!_stop.IsCancellationRequested)
                {
                    ClusterLog.SystemFailed(_dependencies.Log, failure.Message);
                    await Task.Delay(_dependencies.Options.RetryAfter * 5, _dependencies.Time, _stop.Token);
                }
            }
        }
        catch (OperationCanceledException)
        {
            return null;
        }
    }

    /// <summary>Cancels synchronously. CancelAsync would run the callbacks on another thread.</summary>
    private static void Cancel(CancellationTokenSource source) => source.Cancel();

    private void Take(NodeLease lease)
    {
        _held = new HeldLease(lease, KeepAsync(lease));
        _outsideSince = 0;
        Owners.Begin(lease);
        ClusterLog.Joined(_dependencies.Log, lease.Self.Id.Value, lease.Self.Incarnation.Value);
        _watch.Hint();
    }

    /// <summary>Keeps renewing the lease. Completes when the lease is lost.</summary>
    private async Task KeepAsync(NodeLease lease)
    {
        try
        {
            await lease.RenewAsync(LookAtLease, _stopRenewing.Token);
        }
        catch (OperationCanceledException)
        {
            // The node is stopping, which is not a lost lease. The lease expires or the node is marked as down.
            await Task.Delay(Timeout.InfiniteTimeSpan, _dependencies.Time, CancellationToken.None);
        }
    }

    private void WatchLease()
    {
        LookAtLease();
        if (LeaseLeft > ClusterStability.Interval * 2)
        {
            _clock?.Change(ClusterStability.Interval * 2, _dependencies.Options.PollEvery);
        }
    }

    private void LookAtLease()
    {
        var isGood = Owners.Lease is { IsGood: true };
        if (Owners.Lease is null || isGood == Interlocked.Exchange(ref _wasGood, isGood))
        {
            return;
        }

        ClusterLog.Good(_dependencies.Log, isGood, CountOwn());
        Owners.LeaseTurned();
    }

    private void WasRead(ClusterTable table, long began)
    {
        if (table.Version < Owners.Table?.Version)
        {
            ClusterLog.SetBack(_dependencies.Log);
        }

        var contradicted = Owners.WasRead(table, began);
        if (_held is not { Lease: { IsGoing: true } lease } held)
        {
            return;
        }

        _record?.Save(table.Cluster, lease.Self);
        _systems?.Expect([.. table.Nodes.Where(node => node.Id != lease.Self.Id && node.State != NodeState.Down)]);
        if (lease.IsGood)
        {
            _dead.Look(table, lease, Owners.Leases);
            LookOutside(table, held);
        }

        _system?.WasRead(table, contradicted);
        var own = table.Nodes.FirstOrDefault(node => node.Peer == lease.Self);
        if (own is { State: NodeState.Draining } && State == NodeState.Up && Become(NodeState.Draining))
        {
            ClusterLog.DrainAsked(_dependencies.Log);
            DrainRequested?.Invoke();
        }

        if (State == NodeState.Draining)
        {
            LookDrained(table, lease);
        }
    }

    /// <summary>
    /// Records which nodes this node cannot reach, and leaves the cluster if it is the one that has to go. It waits
    /// before leaving, so that all nodes have time to report.
    /// </summary>
    private void LookOutside(ClusterTable table, HeldLease held)
    {
        if (_systems is null || State < NodeState.Up)
        {
            return;
        }

        // A drained node renews its lease while its actor system stops. If it is cut off earlier, it reports that.
        var silent = _systems.Silent.AddRange(_system?.MissingMembers ?? []);
        ImmutableArray<NodeId> unreached =
        [
            .. table.Nodes.Where(node => silent.Contains(node.Peer) && (node.State == NodeState.Up
                    || (node.State == NodeState.Draining && table.Shards.Any(row => row.Owner == node.Peer))))
                .Select(node => node.Id),
        ];

        // Compare with the table, not with the last report sent: a delayed report could otherwise stay in the table and
        // make the other node leave repeatedly.
        if (!_isReporting && table.Nodes.FirstOrDefault(node => node.Peer == held.Lease.Self) is { } own
            && !unreached.SequenceEqual(own.Unreached))
        {
            _isReporting = true;
            _ = ReportAsync(held.Lease, unreached);
        }

        var leases = Owners.Leases;
        if (!Reachability.Outside([.. table.Nodes.Where(leases.IsRenewing)], TimeSpan.Zero).Contains(held.Lease.Self))
        {
            _outsideSince = 0;
            return;
        }

        _outsideSince = _outsideSince == 0 ? _dependencies.Time.GetTimestamp() : _outsideSince;
        // Nodes detect a failure at different times, and a dead one still counts as renewing for half of its lease.
        // Acting sooner could make the wrong node leave.
        if (_dependencies.Time.GetElapsedTime(_outsideSince) >= leases.Longest / 2 && held.Outside.TrySetResult())
        {
            ClusterLog.Outside(_dependencies.Log, string.Join(", ", table.Nodes
                .Where(node => unreached.Contains(node.Id) || node.Unreached.Contains(held.Lease.Self.Id))
                .Select(node => node.Name)));
        }
    }

    private async Task ReportAsync(NodeLease lease, ImmutableArray<NodeId> unreached)
    {
        try
        {
            using var timeout = _dependencies.Timeout();
            _ = await _dependencies.Store.ReportAsync(lease.Self, unreached, timeout.Token);
        }
        catch (Exception failure)
        {
            ClusterLog.StateFailed(_dependencies.Log, State, failure.Message);
        }
        finally
        {
            _isReporting = false;
        }
    }

    private void LookDrained(ClusterTable table, NodeLease lease)
    {
        var left = CountOwn();
        if (left == 0)
        {
            if ((_membership != NodeMembership.Member || _takers.MayLeave(table, lease.Self.Id))
                && _drained.TrySetResult(true))
            {
                ClusterLog.Drained(_dependencies.Log);
            }
        }
        else if (_takers.IsInVain(table.Nodes, lease.Self.Id) && _drained.TrySetResult(false))
        {
            ClusterLog.NobodyTakes(_dependencies.Log, left);
        }
    }

    private int CountOwn() => Owners.Table is { } table && _held is { } held
        ? table.Shards.Count(row => row.Owner == held.Lease.Self)
        : 0;

    /// <summary>
    /// Moves the node to a later state; false if it is there or beyond already, or another thread changed the state.
    /// The only way back is to Joining, after a lost lease, and never from Draining.
    /// </summary>
    private bool Become(NodeState state)
    {
        var before = State;
        if (before == state || (before > state && (state != NodeState.Joining || before == NodeState.Draining))
            || Interlocked.CompareExchange(ref _state, (int)state, (int)before) != (int)before)
        {
            return false;
        }

        _dependencies.Metrics.Is(state);
        return true;
    }

    /// <summary>Writes the state to the node's row; retries while the lease lasts and the node runs.</summary>
    private async Task WriteAsync(NodeState state, HeldLease? held)
    {
        while (held is { Lease.IsGoing: true } && !_stop.IsCancellationRequested)
        {
            try
            {
                using var timeout = _dependencies.Timeout();

                // False means that the lease is lost; the next renewal finds that out and handles it.
                _ = await _dependencies.Store.SetStateAsync(held.Lease.Self, state, timeout.Token);
                return;
            }
            catch (Exception failure)
            {
                ClusterLog.StateFailed(_dependencies.Log, state, failure.Message);
                await Task.Delay(_dependencies.Options.RetryAfter, _dependencies.Time);
            }
        }
    }

    private async Task DownAsync(NodeLease lease)
    {
        lease.End();
        try
        {
            using var timeout = _dependencies.Timeout();
            _ = await _dependencies.Store.SetStateAsync(lease.Self, NodeState.Down, timeout.Token);
        }
        catch (Exception failure)
        {
            ClusterLog.LeaveFailed(_dependencies.Log, failure.Message);
        }
    }

    /// <param name="Lost">Completes when another node has declared this one dead.</param>
    private sealed record HeldLease(NodeLease Lease, Task Lost)
    {
        /// <summary>Completes when a network partition requires this node to leave the cluster.</summary>
        public TaskCompletionSource Outside { get; } = new();
    }
}
