using MailCluster.Actors.Storage;
using MailCluster.Shared.Cluster;
using Microsoft.Extensions.Logging;

namespace MailCluster.Storage.Postgres;

/// <summary>The dependencies that the writers of all commit queues share.</summary>
internal sealed record WriterDependencies(
    PostgresStoreOptions Options,
    CommitQueue Queue,
    Availability Availability,
    SpoolCount Spool,
    TimeProvider Time,
    ILogger Log,
    StorageMetrics Metrics);

/// <summary>
/// Commits the write batches of one commit queue. The complete ones at its head form one transaction, and those that
/// arrive in the meantime form the next.
/// </summary>
internal sealed class LaneWriter(
    int lane, CommitBatch batch, CommitConnection connection, WriterDependencies dependencies) : IAsyncDisposable
{
    private const int AttemptsMax = 4;

    /// <summary>Each write batch that does not fit rebuilds the transaction, so it is closed after this many.</summary>
    private const int MisfitsMax = 32;

    /// <summary>How often new write batches join postponed ones before the writer turns to its other work.</summary>
    private const int RefillsMax = 8;

    private static readonly TimeSpan PauseMin = TimeSpan.FromMilliseconds(50);

    private readonly List<CommitEntry> _taken = [];
    private readonly List<CommitUnit> _units = [];
    private readonly PostponedWrites _postponed = new();
    private string? _fault;
    private bool _isUnavailable;
    private bool _isOutOfSpace;
    private long _failedAt;
    private TimeSpan _pause;
    private Taking? _taking;
    private Task _loop = Task.CompletedTask;

    /// <summary>The number of commits known to be durable, including earlier runs of the node. Thread-safe.</summary>
    public long Position => connection.Position;

    private BlockedWrites Blocked => dependencies.Queue.Blocked;

    // While the database is unavailable, write batches fail fast during the backoff. Otherwise every write batch is
    // attempted.
    private bool IsPausing =>
        _isUnavailable && dependencies.Time.GetElapsedTime(_failedAt) < _pause;

    /// <summary>Opens the connection before the writer starts. Returns null on success, otherwise the error.</summary>
    public async Task<string?> OpenAsync(DatabaseSource source, NodePeer node)
    {
        await connection.TakeAsync(source, node).ConfigureAwait(false);
        return await connection.OpenAsync().ConfigureAwait(false);
    }

    /// <summary>Switches to a new incarnation of the node. Completes when the running batch has finished.</summary>
    public Task TakeAsync(DatabaseSource source, NodePeer node)
    {
        var taking = new Taking(source, node);
        Interlocked.Exchange(ref _taking, taking)?.Done.TrySetResult();
        dependencies.Queue.Wake(lane);
        if (_loop.IsCompleted)
        {
            taking.Done.TrySetResult();
        }

        return taking.Done.Task;
    }

    public void Start() => _loop = Task.Run(RunAsync);

    /// <summary>Waits until the complete write batches are committed. Close the queue first.</summary>
    public async ValueTask DisposeAsync()
    {
        await _loop.ConfigureAwait(false);
        _ = Interlocked.Exchange(ref _taking, null)?.Done.TrySetResult();
        await connection.DisposeAsync().ConfigureAwait(false);
    }

    private async Task RunAsync()
    {
        var queue = dependencies.Queue;
        while (true)
        {
            await TakeOverAsync().ConfigureAwait(false);
            await connection.RenewAsync().ConfigureAwait(false);
            var hasWritten = queue.TryTake(
                lane, dependencies.Options.BatchOctetsMax, dependencies.Options.BatchUnitsMax, _taken, out var claimed);
            if (hasWritten)
            {
                var count = _taken.Count;
                for (var refills = 0; await WriteTakenAsync(isRetry: false).ConfigureAwait(false); refills++)
                {
                    if (refills < RefillsMax)
                    {
                        queue.TakeMore(
                            dependencies.Options.BatchOctetsMax, dependencies.Options.BatchUnitsMax, _taken,
                            ref claimed);
                    }
                }

                queue.Release(claimed, count);
            }

            hasWritten |= Blocked.Count > 0 && await RetryBlockedAsync().ConfigureAwait(false);
            if (hasWritten || Volatile.Read(ref _taking) is not null)
            {
                continue;
            }

            if (queue.IsClosed && Blocked.Count == 0)
            {
                return;
            }

            // While writes fail there may be no mail to show that they work again, so the writer probes.
            var timeout = Blocked.Count > 0 ? BlockedWrites.RetryInterval
                : _fault is null ? Timeout.InfiniteTimeSpan : Pause();
            await queue.WaitAsync(lane, timeout).ConfigureAwait(false);
            if (_fault is not null && Pause() == TimeSpan.Zero)
            {
                await WriteAsync([]).ConfigureAwait(false);
            }
        }
    }

    /// <returns>False if no blocked write batch is due, or if another writer is retrying them.</returns>
    private async Task<bool> RetryBlockedAsync()
    {
        if (Blocked.BeginRetry() is not { } due)
        {
            return false;
        }

        var locked = await connection.FindLockedAsync(due).ConfigureAwait(false);
        _taken.AddRange(Blocked.Narrow(Blocked.Keep(due, locked.Contains))
            .Select(static unit => new CommitEntry(unit, Lanes: 0, unit.Weight)));
        while (_taken.Count > 0)
        {
            _ = await WriteTakenAsync(isRetry: true).ConfigureAwait(false);
        }

        if (Blocked.EndRetry(dependencies.Queue.IsClosed) is [_, ..] overdue)
        {
            StorageLog.LockedTooLong(dependencies.Log, overdue.Count);
            Fail(overdue);
        }

        return true;
    }

    private async Task TakeOverAsync()
    {
        if (Interlocked.Exchange(ref _taking, null) is { } taking)
        {
            await connection.TakeAsync(taking.Source, taking.Node).ConfigureAwait(false);
            taking.Done.TrySetResult();
        }
    }

    private TimeSpan Pause()
    {
        var left = _pause - dependencies.Time.GetElapsedTime(_failedAt);
        return left > TimeSpan.Zero ? left : TimeSpan.Zero;
    }

    /// <summary>
    /// Commits as many of the dequeued write batches as one transaction can hold. Returns true if some are left.
    /// </summary>
    private async Task<bool> WriteTakenAsync(bool isRetry)
    {
        var (octets, left, misfits) = (0L, 0, 0);
        _units.Clear();
        batch.Clear();
        for (var at = 0; at < _taken.Count; at++)
        {
            var entry = _taken[at];
            var mayJoin = misfits < MisfitsMax && !_postponed.MustPrecede(entry.Unit);
            if (mayJoin && TryPlace(entry.Unit))
            {
                octets += entry.Weight;
                continue;
            }

            misfits += mayJoin ? 1 : 0;
            _postponed.Add(entry.Unit);
            _taken[left++] = entry;
        }

        var placed = _taken.Count - left;
        _taken.RemoveRange(left, placed);
        _postponed.Clear();
        if (_units.Count > 0)
        {
            await WriteAsync([.. _units], isBuilt: true).ConfigureAwait(false);
        }

        if (!isRetry)
        {
            dependencies.Queue.Ended(octets, placed);
        }

        return left > 0;
    }

    /// <summary>Adds a write batch to the transaction or refuses it. Returns false if it needs a later one.</summary>
    private bool TryPlace(CommitUnit unit)
    {
        if (unit.IsRefused)
        {
            End(unit, CommitOutcome.Refused);
        }
        else if (batch.Add(unit) is not { } reason)
        {
            _units.Add(unit);
        }
        else if (_units.Count > 0)
        {
            return false;
        }
        else
        {
            Refuse(unit, reason);
        }

        return true;
    }

    /// <summary>
    /// Commits write batches that fit into one transaction and reports each outcome. An empty list tests whether writes
    /// work.
    /// </summary>
    /// <param name="isBuilt">True if the write batches have already been added to the transaction.</param>
    private async Task WriteAsync(List<CommitUnit> units, bool isBuilt = false)
    {
        var free = Blocked.KeepFollowers(units);
        if (free.Count == 0 && units.Count > 0)
        {
            return;
        }

        if (dependencies.Availability is { IsNodeLost: true } or { IsUnreachable: true } or { IsRolledBack: true })
        {
            // Restarts the backoff, so that the next probe does not run at once.
            _failedAt = dependencies.Time.GetTimestamp();
            Fail(free);
        }
        else if (IsPausing)
        {
            Fail(free);
        }
        else
        {
            await CommitAsync(free, isBuilt && free.Count == units.Count).ConfigureAwait(false);
        }
    }

    private async Task CommitAsync(IReadOnlyList<CommitUnit> units, bool isBuilt)
    {
        var (began, conflicts) = (Blocked.Now, 0);
        while (true)
        {
            if (await connection.OpenAsync().ConfigureAwait(false) is { } fault)
            {
                ReportIfRolledBack();
                Failing(fault, isUnavailable: true);
                Fail(units);
                return;
            }

            var attempt = await AttemptAsync(units, isBuilt).ConfigureAwait(false);
            var count = units.Count;
            switch (attempt)
            {
                case CommitAttempt.Committed:
                    Committed(units);
                    return;
                case CommitAttempt.Refused refused:
                    await SeparateAsync(units, refused.Reason).ConfigureAwait(false);
                    return;
                case CommitAttempt.ShardsLost lost:
                    units = FailLost(units, lost.Shards);
                    break;
                case CommitAttempt.Undecided undecided:
                    units = Blocked.Keep(units, undecided.Concerns);
                    break;
                case CommitAttempt.Locked locked
                    when (!locked.IsOnRow || count == 0) && Blocked.IsOverdue(began, dependencies.Queue.IsClosed):
                    Failing(locked.Reason, isUnavailable: false);
                    Fail(units);
                    return;
                case CommitAttempt.Locked locked when count > 0:
                    units = await SetAsideAsync(units, locked).ConfigureAwait(false);
                    break;
                case CommitAttempt.NodeLost:
                    dependencies.Availability.NodeLost();
                    Fail(units);
                    return;
                case CommitAttempt.Again again when ++conflicts >= AttemptsMax:
                    Failing(again.Reason, isUnavailable: false);
                    Fail(units);
                    return;
                case CommitAttempt.Failed failed:
                    _isOutOfSpace = failed.IsOutOfSpace;
                    Failing(failed.Reason, isUnavailable: false);
                    Fail(units);
                    return;
            }

            isBuilt = units.Count == count;
            if (!isBuilt && units.Count == 0)
            {
                return;
            }
        }
    }

    /// <summary>Returns the write batches to try again at once. Those that need a locked row wait apart.</summary>
    private async Task<List<CommitUnit>> SetAsideAsync(IReadOnlyList<CommitUnit> units, CommitAttempt.Locked attempt)
    {
        var locked = await connection.FindLockedAsync(units).ConfigureAwait(false);
        if (locked.Count > 0 || !attempt.IsOnRow)
        {
            return Blocked.Keep(units, locked.Contains);
        }

        Blocked.KeepAll(units);
        return [];
    }

    private async Task<CommitAttempt> AttemptAsync(IReadOnlyList<CommitUnit> units, bool isBuilt)
    {
        if (!isBuilt)
        {
            batch.Clear();
            foreach (var unit in units)
            {
                _ = batch.Add(unit);
            }
        }

        var spoolChange = batch.SpoolChange;
        if (spoolChange != 0)
        {
            dependencies.Spool.Begin();
        }

        var started = dependencies.Time.GetTimestamp();
        var now = dependencies.Time.GetUtcNow().ToUnixTimeMilliseconds();
        var attempt = await connection.CommitAsync(now, isProbe: units.Count == 0).ConfigureAwait(false);
        if (attempt is CommitAttempt.Unknown unknown)
        {
            attempt = await LookUpAsync(units, unknown).ConfigureAwait(false);
        }

        if (spoolChange != 0)
        {
            dependencies.Spool.End(attempt is CommitAttempt.Committed ? spoolChange : 0);
        }

        if (attempt is CommitAttempt.Committed && units.Count > 0)
        {
            dependencies.Metrics.CommitSeconds.Record(dependencies.Time.GetElapsedTime(started).TotalSeconds);
        }

        return attempt;
    }

    /// <summary>
    /// Finds out whether a commit went through, retrying until the database answers or the store closes. Meanwhile the
    /// commit queue is blocked and the write batches get no outcome.
    /// </summary>
    private async Task<CommitAttempt> LookUpAsync(IReadOnlyList<CommitUnit> units, CommitAttempt.Unknown unknown)
    {
        PostgresLog.OutcomeUnknown(dependencies.Log, units.Count, unknown.Reason);
        while (true)
        {
            if (await connection.LookUpAsync().ConfigureAwait(false) is { } isIn)
            {
                PostgresLog.OutcomeKnown(dependencies.Log, units.Count, isIn ? "committed" : "not committed");

                // An uncommitted batch is retried, unless one of its own values caused the failure.
                return isIn ? new CommitAttempt.Committed()
                    : unknown.IsOfUnit ? new CommitAttempt.Refused(unknown.Reason)
                    : new CommitAttempt.Again(unknown.Reason);
            }

            if (ReportIfRolledBack() is { } lost)
            {
                return new CommitAttempt.Failed(lost);
            }

            Failing(unknown.Reason, isUnavailable: true);
            if (dependencies.Queue.IsClosed)
            {
                return new CommitAttempt.Failed(unknown.Reason);
            }

            await Task.Delay(_pause, dependencies.Time).ConfigureAwait(false);
        }
    }

    private string? ReportIfRolledBack()
    {
        if (connection.Rollback is { } lost)
        {
            dependencies.Availability.ReportRollback(lost);
        }

        return connection.Rollback;
    }

    private void Committed(IReadOnlyList<CommitUnit> units)
    {
        if (_fault is not null)
        {
            _fault = null;
            _isUnavailable = false;
            _isOutOfSpace = false;
            _pause = TimeSpan.Zero;
            dependencies.Availability.Works(this);
        }

        if (units.Count > 0)
        {
            dependencies.Metrics.Commits.Add(1);
            dependencies.Metrics.CommitUnits.Record(units.Count);
        }

        foreach (var unit in units)
        {
            End(unit, CommitOutcome.Committed);
        }
    }

    /// <summary>
    /// Refuses the write batches that have caused the refusal of their transaction, and commits the others. One query
    /// finds those that repeat a commit. Other causes are rare, so the transaction is bisected to find them.
    /// </summary>
    private async Task SeparateAsync(IReadOnlyList<CommitUnit> units, string reason)
    {
        if (units.Count == 0)
        {
            return;
        }

        if (units.Count == 1)
        {
            Refuse(units[0], reason);
            return;
        }

        Dictionary<CommitUnit, string> repeats = [];
        if (RepeatProbe.MayExplain(reason))
        {
            repeats = await connection.FindRepeatsAsync(units).ConfigureAwait(false);
        }

        if (repeats.Count == 0)
        {
            var (first, second) = PostponedWrites.Split(units, reason);
            await WriteAsync(first).ConfigureAwait(false);
            await WriteAsync(second).ConfigureAwait(false);
            return;
        }

        List<CommitUnit> others = [];
        foreach (var unit in units)
        {
            if (repeats.TryGetValue(unit, out var ownReason))
            {
                Refuse(unit, ownReason);
            }
            else
            {
                others.Add(unit);
            }
        }

        if (others.Count > 0)
        {
            await WriteAsync(others).ConfigureAwait(false);
        }
    }

    /// <summary>Fails the write batches that write to a lost shard, and returns the others.</summary>
    private List<CommitUnit> FailLost(IReadOnlyList<CommitUnit> units, IReadOnlyList<ShardId> lost)
    {
        var left = new List<CommitUnit>(units.Count);
        var failed = new List<CommitUnit>();
        foreach (var unit in units)
        {
            (unit.Guards.Any(guard => lost.Contains(guard.Shard)) ? failed : left).Add(unit);
        }

        PostgresLog.Fenced(dependencies.Log, failed.Count, string.Join(' ', lost.Select(shard => shard.Number)));
        dependencies.Metrics.UnitsFenced.Add(failed.Count);
        foreach (var unit in failed)
        {
            End(unit, CommitOutcome.StoreFailed);
        }

        return left;
    }

    private void Refuse(CommitUnit unit, string reason)
    {
        // A user who reaches the sending limit is not an error worth logging, and neither is a repeated write.
        if (reason is not (OutboundSql.OverLimit or ReceiptSql.Repeated))
        {
            StorageLog.UnitRefused(dependencies.Log, reason);
            dependencies.Metrics.UnitsRefused.Add(1);
        }

        End(unit, CommitOutcome.Refused);
    }

    private void Fail(IReadOnlyList<CommitUnit> units)
    {
        dependencies.Metrics.UnitsFailed.Add(units.Count);
        foreach (var unit in units)
        {
            End(unit, _isOutOfSpace ? CommitOutcome.OutOfSpace : CommitOutcome.StoreFailed);
        }
    }

    private void Failing(string fault, bool isUnavailable)
    {
        _pause = _fault is null ? PauseMin : TimeSpan.FromTicks(
            Math.Min(_pause.Ticks * 2, dependencies.Options.ProbeInterval.Ticks));
        _fault = fault;
        _isUnavailable = isUnavailable;
        _failedAt = dependencies.Time.GetTimestamp();
        dependencies.Availability.Fails(this, fault, isUnavailable);
    }

    private void End(CommitUnit unit, CommitOutcome outcome)
    {
        try
        {
            unit.End(outcome);
        }
        catch (Exception thrown)
        {
            // A bug in one commit callback must not stop all other mail.
            StorageLog.ParticipantThrew(dependencies.Log, thrown);
        }
    }

    private sealed record Taking(DatabaseSource Source, NodePeer Node)
    {
        public TaskCompletionSource Done { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
