using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Cluster;
using MailCluster.Testing;
using MailCluster.Testing.Cluster;

namespace MailCluster.Simulation.Store;

/// <summary>
/// Simulates the mail tables of the shared database, alongside its node and shard tables. It models fenced transactions
/// (an advisory lock, then a check in a later statement), row locks, read committed isolation, slow commits and crashes
/// during a commit. The statements of a batch run even if their client has disconnected.
/// </summary>
internal sealed class MailDatabase : INodeLocks
{
    private readonly SeededScheduler _scheduler;
    private readonly SimulatedClusterDatabase _tables;
    private readonly Chance _chance;
    private readonly Action<NodePeer, CommitUnit> _committed;
    private readonly Action<Exception> _broken;
    private readonly List<Transaction> _open = [];
    private readonly SortedDictionary<NodeId, FenceLock> _locks = [];
    private readonly Dictionary<(int Kind, long Id), Transaction> _rows = [];
    private readonly List<NodeStore> _stores = [];
    private long _nextId;

    /// <param name="committed">Called for every unit at the instant it becomes durable.</param>
    public MailDatabase(
        SeededScheduler scheduler, SimulatedClusterDatabase tables, Chance chance,
        Action<NodePeer, CommitUnit> committed, Action<Exception> broken)
    {
        _broken = broken;
        _scheduler = scheduler;
        _tables = tables;
        _chance = chance;
        _committed = committed;
        tables.BackendsEnded += EndBackends;
        tables.Locks = this;
    }

    public MailRows Rows { get; init; } = new();

    /// <summary>A planted bug that skips the fencing check.</summary>
    public bool HasNoFence { get; init; }

    /// <summary>The maximum factor by which a commit is slowed down. At least 1.</summary>
    public int Slowness { get; set; } = 1;

    /// <summary>The time added to every query.</summary>
    public TimeSpan ReadTime { get; set; }

    /// <summary>How long a node waits for a reply.</summary>
    public TimeSpan CommandTimeout { get; set; } = TimeSpan.FromSeconds(2);

    public bool IsUnavailable { get; private set; }

    /// <summary>The number of transactions per outcome on the server.</summary>
    public SortedDictionary<TransactionEnd, int> Ends { get; } = [];

    public void Add(NodeStore store) => _stores.Add(store);

    public long NextId() => ++_nextId;

    /// <summary>
    /// Crashes the server. Uncommitted work is rolled back, commits in progress may or may not survive, and all
    /// connections break.
    /// </summary>
    public void GoAway()
    {
        IsUnavailable = true;
        _tables.IsUnavailable = true;
        foreach (var transaction in _open.ToArray())
        {
            if (transaction.IsCommitting && _chance.OneIn(2))
            {
                Apply(transaction);
            }

            End(transaction);
        }

        foreach (var store in _stores)
        {
            store.Disconnect();
        }
    }

    public void ComeBack()
    {
        IsUnavailable = false;
        _tables.IsUnavailable = false;
    }

    /// <summary>
    /// Takes the node's lock for a claim or handover, after any commit in progress has finished. Returns false if the
    /// lock timeout expires.
    /// </summary>
    public async Task<bool> TryLockAsync(NodeId node, object session)
    {
        var got = LockOf(node).AcquireAsync(session, isExclusive: true);
        await Task.WhenAny(got, DelayAsync(_tables.Timeout));
        if (got.IsCompleted)
        {
            return true;
        }

        Unlock(node, session);
        return false;
    }

    public void Unlock(NodeId node, object session) => LockOf(node).Release(session);

    /// <summary>
    /// Like <c>pg_terminate_backend</c>: rolls back the node's transactions unless they are already committing.
    /// </summary>
    public void EndBackends(NodePeer dead)
    {
        foreach (var transaction in _open.FindAll(open => open.Writer == dead && !open.IsCommitting))
        {
            End(transaction);
        }
    }

    /// <summary>Executes a batch that has arrived at the server. Returns null if its backend was terminated.</summary>
    public async Task<TransactionAnswer?> ExecuteAsync(Transaction transaction)
    {
        try
        {
            return await RunAsync(transaction);
        }
        catch (Exception defect)
        {
            // This is a bug in the simulation itself, so the run is invalid.
            _broken(defect);
            throw;
        }
    }

    private async Task<TransactionAnswer?> RunAsync(Transaction transaction)
    {
        _open.Add(transaction);
        var fence = LockOf(transaction.Writer.Id);
        if (!await fence.AcquireAsync(transaction, isExclusive: false) || transaction.IsOver)
        {
            return null;
        }

        // The check is a separate statement, so it sees everything committed before the lock was acquired.
        await StatementAsync();
        if (transaction.IsOver)
        {
            return null;
        }

        if (CheckFence(transaction) is { } refusal)
        {
            return Ended(transaction, refusal);
        }

        await StatementAsync();
        foreach (var row in transaction.Rows)
        {
            while (!transaction.IsOver && _rows.TryGetValue(row, out var other) && !other.IsOver)
            {
                await other.Ended;
            }

            if (transaction.IsOver)
            {
                return null;
            }

            _rows[row] = transaction;
        }

        for (var i = 0; i < transaction.Units.Length; i++)
        {
            if (Rows.Fault(transaction.Units[i], transaction.Units.Take(i)) is not null)
            {
                return Ended(transaction, new(TransactionEnd.UnitRefused, Refused: transaction.Units[i]));
            }
        }

        await StatementAsync();
        if (transaction.IsOver)
        {
            return null;
        }

        transaction.IsCommitting = true;
        await DelayAsync(_chance.Milliseconds(1, 2 * Slowness) + _tables.CommitTime());
        if (transaction.IsOver)
        {
            return null;
        }

        Apply(transaction);
        return Ended(transaction, new(TransactionEnd.Committed));
    }

    /// <summary>
    /// Terminates the backend whose reply was lost, or waits for its commit, and then looks up the commit token.
    /// </summary>
    public async Task<bool> FindTokenAsync(Transaction transaction)
    {
        if (!transaction.IsOver && !transaction.IsCommitting)
        {
            End(transaction);
        }

        await transaction.Ended;
        return Rows.HasToken(transaction.Token);
    }

    /// <summary>Settles a key, after any transaction that has locked its row.</summary>
    public async Task<byte[]?> SettleAsync(WriteKey key)
    {
        while (_rows.TryGetValue(Transaction.RowOf(key), out var other) && !other.IsOver)
        {
            await other.Ended;
        }

        return Rows.Receipts.Settle(key);
    }

    public Task DelayAsync(TimeSpan time) => Task.Delay(time, _scheduler.Time);

    private Task StatementAsync() =>
        DelayAsync(_chance.OneIn(8) ? _chance.Milliseconds(0, 3 * Slowness) : TimeSpan.FromTicks(500));

    private TransactionAnswer? CheckFence(Transaction transaction)
    {
        if (HasNoFence)
        {
            return null;
        }

        if (!_tables.IsCurrent(transaction.Writer))
        {
            return new(TransactionEnd.Fenced);
        }

        ImmutableArray<ShardEpoch> lost =
        [
            .. transaction.Units.SelectMany(unit => unit.Guards).Distinct()
                .Where(guard => !_tables.IsCurrent(transaction.Writer, guard)),
        ];
        return lost.IsEmpty ? null : new(TransactionEnd.ShardsLost, lost);
    }

    private void Apply(Transaction transaction)
    {
        Rows.Write(transaction.Token, transaction.Units);
        foreach (var unit in transaction.Units)
        {
            _committed(transaction.Writer, unit);
        }
    }

    private TransactionAnswer Ended(Transaction transaction, TransactionAnswer answer)
    {
        Ends[answer.End] = Ends.GetValueOrDefault(answer.End) + 1;
        End(transaction);
        return answer;
    }

    private void End(Transaction transaction)
    {
        _open.Remove(transaction);
        foreach (var row in transaction.Rows)
        {
            if (_rows.TryGetValue(row, out var holder) && ReferenceEquals(holder, transaction))
            {
                _rows.Remove(row);
            }
        }

        transaction.End();
        LockOf(transaction.Writer.Id).Release(transaction);
    }

    private FenceLock LockOf(NodeId node)
    {
        if (!_locks.TryGetValue(node, out var fence))
        {
            _locks[node] = fence = new FenceLock();
        }

        return fence;
    }
}
