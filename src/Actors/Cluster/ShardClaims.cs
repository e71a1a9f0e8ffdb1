using System.Collections.Immutable;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Cluster;

/// <summary>
/// Takes and releases shard ownership in the database, which backs the shard leases of Akka.Cluster.Sharding. An
/// instance lasts for one lease of the node.
/// </summary>
internal sealed class ShardClaims
{
    private readonly MemberDependencies _parts;
    private readonly NodeLease _lease;
    private readonly ShardOwners _homes;
    private readonly SharedStatements<ShardGroup, ImmutableArray<ShardRow>> _takes;
    private readonly SharedStatements<ShardEpoch, ImmutableArray<ShardRow>> _releases;
    private readonly Action<Exception>?[] _lost = new Action<Exception>?[ShardGroup.Count];
    private readonly int[] _taking = new int[ShardGroup.Count];
    private readonly Lock _gate = new();
    private readonly Task[] _turns = Enumerable.Repeat(Task.CompletedTask, ShardGroup.Count).ToArray();
    private Task _settling = Task.CompletedTask;

    public ShardClaims(MemberDependencies parts, NodeLease lease, ShardOwners homes)
    {
        _parts = parts;
        _lease = lease;
        _homes = homes;
        _takes = new(TakeAllAsync);
        _releases = new(ReleaseAllAsync);
    }

    /// <summary>Returns this node's ownership of the group, or null if it does not own it under this lease.</summary>
    public ShardTenure? Find(ShardGroup group) => _homes.Find(group, _lease);

    /// <summary>Like <see cref="Find"/>, and starts to serve the group if it has only been taken so far.</summary>
    public ShardTenure? Open(ShardGroup group)
    {
        var tenure = Find(group);
        if (tenure is { At: ShardTenure.Stage.Taken, Ending: null })
        {
            _homes.Open(tenure);
        }

        return tenure;
    }

    /// <summary>
    /// Takes ownership of a group. Returns false if it is no longer wanted here or the lease is lost.
    /// </summary>
    /// <param name="lost">Called if the database later shows that this node does not own the group.</param>
    public async Task<bool> TakeAsync(ShardGroup group, Action<Exception>? lost, Func<bool> isWanted)
    {
        var turn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Task before, settling;
        lock (_gate)
        {
            _taking[group.Number]++;
            settling = _settling;
            (before, _turns[group.Number]) = (_turns[group.Number], turn.Task);
        }

        try
        {
            // If an earlier call took the group, it must be released before it is taken again.
            await before;
            await settling;
            if (Find(group) is { } earlier)
            {
                await EndAsync(earlier);
            }

            while (_lease.IsGoing && isWanted())
            {
                if (await TryTakeAsync(group) is { } tenure)
                {
                    _lost[group.Number] = lost;
                    if (!_homes.Add(tenure, _lease) || isWanted())
                    {
                        return Find(group) == tenure;
                    }

                    await EndAsync(tenure);
                    return false;
                }

                // The previous owner is dead but its shards are not freed yet, or the database is unavailable.
                await Task.Delay(_parts.Options.RetryAfter, _parts.Time);
            }

            return false;
        }
        finally
        {
            lock (_gate)
            {
                _taking[group.Number]--;
            }

            turn.SetResult();
        }
    }

    /// <summary>
    /// Lets work in the shards finish, releases them, and notifies the residents. Completes when the database confirms
    /// the release, or when the lease is lost and other nodes take the shards anyway.
    /// </summary>
    public Task EndAsync(ShardTenure tenure)
    {
        lock (tenure)
        {
            return tenure.Ending ??= EndOnceAsync(tenure);
        }
    }

    /// <summary>
    /// Reconciles local ownership with the database: restarts the groups that the database does not list for this node,
    /// and releases shards that it lists but that are not running here.
    /// </summary>
    public void Settle(ImmutableArray<ShardTenure> contradicted)
    {
        foreach (var tenure in contradicted)
        {
            ClusterLog.Contradicted(_parts.Log, tenure.Group.Number);
            _lost[tenure.Group.Number]?.Invoke(
                new InvalidOperationException("The database does not list this node as the owner of the shard group."));
        }

        lock (_gate)
        {
            if (!_settling.IsCompleted)
            {
                return;
            }

            // Shards that are being taken look stray too. Skip them instead of waiting: two nodes that each want the
            // other's stray shards would deadlock.
            ImmutableArray<ShardEpoch> stray =
                [.. _homes.Stray().Where(row => _taking[ShardGroup.Of(row.Shard).Number] == 0)];
            if (!stray.IsEmpty)
            {
                _settling = ReleaseAsync(stray);
            }
        }
    }

    private async Task EndOnceAsync(ShardTenure tenure)
    {
        var since = _parts.Time.GetTimestamp();
        if (_homes.Close(tenure) is { } residents)
        {
            await LeaveAsync(residents, tenure.Shards);
        }

        await ReleaseAsync(tenure.Shards);
        _homes.Leave(tenure);
        if (_lease.IsGoing)
        {
            _parts.Metrics.HandedOver(tenure.Shards.Length, _parts.Time.GetElapsedTime(since));
        }
    }

    private async Task LeaveAsync(IShardResidents residents, ImmutableArray<ShardEpoch> shards)
    {
        using var patience = new CancellationTokenSource(_parts.Options.LeavePatience, _parts.Time);
        try
        {
            await residents.LeaveAsync(shards, patience.Token).WaitAsync(patience.Token);
        }
        catch (OperationCanceledException)
        {
            ClusterLog.LeftUndone(_parts.Log, shards.Length, _parts.Options.LeavePatience);
        }
        catch (Exception failure)
        {
            ClusterLog.Fault(_parts.Log, failure);
        }
    }

    /// <summary>
    /// Retries the release until it succeeds or the table shows it; the shards are unavailable meanwhile. An earlier
    /// attempt that arrives late is harmless, because its epoch is out of date.
    /// </summary>
    private async Task ReleaseAsync(ImmutableArray<ShardEpoch> shards)
    {
        while (_lease.IsGoing && _homes.HasRows(shards))
        {
            try
            {
                _ = await _releases.AskAsync(shards);
                return;
            }
            catch (Exception)
            {
                // Logged already, once for all callers that shared the statement.
                await Task.Delay(_parts.Options.RetryAfter, _parts.Time);
            }
        }
    }

    private async Task<ShardTenure?> TryTakeAsync(ShardGroup group)
    {
        try
        {
            var rows = await _takes.AskAsync([group]);
            ImmutableArray<ShardEpoch> own =
            [
                .. rows.Where(row => ShardGroup.Of(row.Shard) == group).OrderBy(row => row.Shard)
                    .Select(row => new ShardEpoch(row.Shard, row.Epoch)),
            ];
            return own.Length == ShardGroup.Size ? new ShardTenure(group, own) : null;
        }
        catch (Exception)
        {
            // Logged already, once for all callers that shared the statement.
            return null;
        }
    }

    private async Task<ImmutableArray<ShardRow>> TakeAllAsync(IReadOnlyList<ShardGroup> groups)
    {
        using var patience = _parts.Patience();
        var rows = await SayingAsync(
            _parts.Store.TakeAsync(_lease.Self, [.. groups.Distinct()], patience.Token),
            problem => ClusterLog.AssignFailed(_parts.Log, problem));
        _homes.Learn(rows, _parts.Time.GetTimestamp());
        _parts.Metrics.Moved("assigned", rows.Length);
        return rows;
    }

    private async Task<ImmutableArray<ShardRow>> ReleaseAllAsync(IReadOnlyList<ShardEpoch> shards)
    {
        using var patience = _parts.Patience();
        var rows = await SayingAsync(
            _parts.Store.ReleaseAsync(_lease.Self, [.. shards.Distinct()], patience.Token),
            problem => ClusterLog.HandOverFailed(_parts.Log, shards.Count, problem));
        _homes.Learn(rows, _parts.Time.GetTimestamp());
        return rows;
    }

    private static async Task<T> SayingAsync<T>(Task<T> statement, Action<string> failed)
    {
        try
        {
            return await statement;
        }
        catch (Exception failure)
        {
            failed(failure.Message);
            throw;
        }
    }
}
