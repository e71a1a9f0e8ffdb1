using System.Collections.Immutable;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Cluster;

namespace MailCluster.Testing.Cluster;

/// <summary>
/// One process's client for a <see cref="SimulatedClusterDatabase"/>. Calls have latency in both directions. A reply
/// can be lost after the change was made, and a call can still arrive after its caller gave up.
/// </summary>
public sealed class SimulatedClusterStore : IClusterStore
{
    private readonly SimulatedClusterDatabase _database;
    private readonly List<Action> _held = [];
    private bool _isPaused;
    private bool _isCrashed;

    internal SimulatedClusterStore(SimulatedClusterDatabase database) => _database = database;

    public event Action? Changed;

    /// <summary>Cuts only this process off from the database. Calls in progress lose their replies.</summary>
    public bool IsCutOff { get; set; }

    /// <summary>The extra delay before a call that releases shards reaches the database.</summary>
    public TimeSpan ReleasesLate { get; set; }

    /// <summary>The number of calls started.</summary>
    public long Calls { get; private set; }

    /// <summary>
    /// Pauses the process. Replies wait until <see cref="Resume"/>, but calls already sent still arrive.
    /// </summary>
    public void Pause() => _isPaused = true;

    public void Resume()
    {
        _isPaused = false;
        var held = _held.ToArray();
        _held.Clear();
        foreach (var action in held)
        {
            _database.Scheduler.Post(action);
        }
    }

    /// <summary>Kills the process. It receives no more replies, but calls already sent still arrive.</summary>
    public void Crash() => _isCrashed = true;

    public Task<JoinAnswer> JoinAsync(NodeRegistration node, TimeSpan lease, CancellationToken cancellationToken) =>
        CallAsync(() => _database.Join(node, lease), cancellationToken);

    public Task<RenewAnswer> RenewAsync(NodePeer self, TimeSpan lease, CancellationToken cancellationToken)
    {
        // The statement reads the clock before its commit.
        var commit = _database.CommitTime();
        return CallAsync(() => _database.Renew(self, lease - commit), cancellationToken, commitTime: commit);
    }

    public Task<ClusterTable> ReadAsync(CancellationToken cancellationToken) =>
        CallAsync(_database.Read, cancellationToken, commitTime: TimeSpan.Zero);

    public Task<bool> SetStateAsync(NodePeer self, NodeState state, CancellationToken cancellationToken) =>
        CallAsync(() => _database.SetState(self, state), cancellationToken);

    public Task<bool> ClaimAsync(NodePeer self, NodePeer dead, CancellationToken cancellationToken) =>
        CallAsync(
            () => _database.Claim(self, dead), cancellationToken, dead.Id, () => _database.EndBackends(self, dead));

    public Task<ImmutableArray<ShardRow>> TakeAsync(
        NodePeer self, ImmutableArray<ShardGroup> groups, CancellationToken cancellationToken) =>
        CallAsync(() => _database.Take(self, groups), cancellationToken);

    public Task<ImmutableArray<ShardRow>> ReleaseAsync(
        NodePeer self, ImmutableArray<ShardEpoch> shards, CancellationToken cancellationToken) =>
        CallAsync(() => _database.Release(self, shards), cancellationToken, self.Id, late: ReleasesLate);

    public Task<bool> FoundAsync(NodePeer self, CancellationToken cancellationToken) =>
        CallAsync(() => _database.Found(self), cancellationToken);

    public Task<bool> ReportAsync(
        NodePeer self, ImmutableArray<NodeId> unreached, CancellationToken cancellationToken) =>
        CallAsync(() => _database.Report(self, unreached), cancellationToken);

    public Task<bool> RequestDrainAsync(string name, CancellationToken cancellationToken) =>
        CallAsync(() => _database.RequestDrain(name), cancellationToken);

    internal void Notify()
    {
        if (!_database.IsUnavailable && !IsCutOff)
        {
            Deliver(() => Changed?.Invoke());
        }
    }

    /// <param name="locked">
    /// The node whose lock the statement waits for on arrival, even if the caller has given up.
    /// </param>
    /// <param name="first">An action that the server runs before it waits for the lock.</param>
    private Task<T> CallAsync<T>(
        Func<T> change,
        CancellationToken cancellationToken,
        NodeId? locked = null,
        Action? first = null,
        TimeSpan late = default,
        TimeSpan? commitTime = null)
    {
        Calls++;
        var call = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        var scheduler = _database.Scheduler;
        var isLost = _database.DrawLostAnswer();
        var back = _database.DrawWay();
        scheduler.PostAfter(_database.DrawWay() + late, () =>
        {
            if (_database.IsUnavailable || IsCutOff)
            {
                Fail(call, _database.DrawRefusal());
                return;
            }

            first?.Invoke();
            _ = CommitAsync();
        });
        Fail(call, _database.Timeout);
        var registration = cancellationToken.Register(() => call.TrySetCanceled(cancellationToken));
        return WithoutAsync(call.Task, registration);

        async Task CommitAsync()
        {
            var (session, node) = (new object(), locked.GetValueOrDefault());
            var locks = locked is null ? null : _database.Locks;
            var isLocked = locks is null || await locks.TryLockAsync(node, session);
            if (isLocked && (commitTime ?? _database.CommitTime()) is { Ticks: > 0 } commit)
            {
                await Task.Delay(commit, scheduler.Time, CancellationToken.None);
            }

            if (isLocked && !_database.IsUnavailable)
            {
                Change();
            }
            else
            {
                Fail(call, back);
            }

            locks?.Unlock(node, session);
        }

        void Change()
        {
            var answer = change();
            if (isLost)
            {
                return;
            }

            scheduler.PostAfter(back, () =>
            {
                if (!_database.IsUnavailable && !IsCutOff)
                {
                    Deliver(() => call.TrySetResult(answer));
                }
            });
        }
    }

    private static async Task<T> WithoutAsync<T>(Task<T> call, CancellationTokenRegistration registration)
    {
        await using (registration)
        {
            return await call;
        }
    }

    private void Fail<T>(TaskCompletionSource<T> call, TimeSpan after) => _database.Scheduler.PostAfter(
        after,
        () => Deliver(() => call.TrySetException(
            new StoreUnavailableException("The simulated database does not answer."))));

    private void Deliver(Action action)
    {
        if (_isCrashed)
        {
            return;
        }

        if (_isPaused)
        {
            _held.Add(action);
        }
        else
        {
            action();
        }
    }
}
