using MailCluster.Actors.Storage;

namespace MailCluster.Storage.Postgres;

/// <summary>
/// Commits the write batches that a <see cref="LaneWriter"/> has chosen for one transaction. If the transaction fails,
/// it finds out which of them are affected, and commits the others. When a call returns, each write batch has its
/// outcome or waits in <see cref="BlockedWrites"/>. Not safe for concurrent use.
/// </summary>
internal sealed class GroupCommitter(
    CommitBatch batch, CommitConnection connection, LaneHealth health, WriteOutcomes outcomes,
    WriterDependencies dependencies)
{
    /// <summary>How often a transaction may conflict with another one before its write batches fail.</summary>
    private const int ConflictsMax = 4;

    private BlockedWrites Blocked => dependencies.Queue.Blocked;

    /// <summary>Tests with an empty commit whether writes work again.</summary>
    public Task ProbeAsync() => WriteAsync([], isBuilt: false);

    /// <summary>Commits write batches that fit into one transaction, and reports each outcome.</summary>
    /// <param name="isBuilt">True if the <see cref="CommitBatch"/> already holds exactly these write batches.</param>
    public async Task WriteAsync(List<CommitUnit> units, bool isBuilt)
    {
        // A write batch that must follow a blocked one waits with it. An empty list is a probe, which goes on.
        var free = Blocked.KeepFollowers(units);
        if (free.Count == 0 && units.Count > 0)
        {
            return;
        }

        if (dependencies.Availability is { IsNodeLost: true } or { IsUnreachable: true } or { IsRolledBack: true })
        {
            // Otherwise the next probe would run at once.
            health.RestartBackoff();
            outcomes.Fail(free);
        }
        else if (health.FailsFast)
        {
            outcomes.Fail(free, health.IsOutOfSpace);
        }
        else
        {
            await CommitAsync(free, isBuilt && free.Count == units.Count).ConfigureAwait(false);
        }
    }

    /// <summary>Attempts the transaction until none of its write batches is left.</summary>
    private async Task CommitAsync(IReadOnlyList<CommitUnit> units, bool isBuilt)
    {
        var began = Blocked.Now;
        var conflicts = 0;
        while (true)
        {
            var fault = await connection.OpenAsync().ConfigureAwait(false);
            if (fault is not null)
            {
                ReportIfRolledBack();
                Fail(units, fault, isUnavailable: true);
                return;
            }

            var attempt = await AttemptAsync(units, isBuilt).ConfigureAwait(false);
            if (attempt is CommitAttempt.Committed)
            {
                health.Committed();
                outcomes.Committed(units);
                return;
            }

            if (attempt is CommitAttempt.Refused refused)
            {
                await SeparateAsync(units, refused.Reason).ConfigureAwait(false);
                return;
            }

            if (attempt is CommitAttempt.Again)
            {
                conflicts++;
            }

            var haveAllFailed = FailAllIfFinal(units, attempt, began, conflicts);
            if (haveAllFailed)
            {
                return;
            }

            // A probe has no write batches from the start, and is repeated.
            var isProbe = units.Count == 0;
            var remaining = await RemoveAffectedAsync(units, attempt).ConfigureAwait(false);
            if (remaining.Count == 0 && !isProbe)
            {
                return;
            }

            // The columns can be sent again as they are, unless a write batch has left.
            isBuilt = remaining.Count == units.Count;
            units = remaining;
        }
    }

    /// <summary>Fails all write batches and returns true if the failed attempt must not be repeated.</summary>
    /// <param name="began">The value of <see cref="BlockedWrites.Now"/> before the first attempt.</param>
    /// <param name="conflicts">The number of attempts, including this one, that ended in a conflict.</param>
    private bool FailAllIfFinal(IReadOnlyList<CommitUnit> units, CommitAttempt attempt, TimeSpan began, int conflicts)
    {
        switch (attempt)
        {
            case CommitAttempt.NodeLost:
                dependencies.Availability.NodeLost();
                outcomes.Fail(units);
                return true;

            case CommitAttempt.Failed failed:
                Fail(units, failed, isUnavailable: false);
                return true;

            case CommitAttempt.Locked locked when HasWaitedTooLong(locked, began, isProbe: units.Count == 0):
                Fail(units, new(locked.Reason), isUnavailable: false);
                return true;

            case CommitAttempt.Again again when conflicts >= ConflictsMax:
                Fail(units, new(again.Reason), isUnavailable: false);
                return true;

            default:
                return false;
        }
    }

    private bool HasWaitedTooLong(CommitAttempt.Locked locked, TimeSpan began, bool isProbe)
    {
        // Write batches that wait for a row have their time limit in BlockedWrites. Any other wait has it here.
        var waitsHere = !locked.IsOnRow || isProbe;
        return waitsHere && Blocked.IsOverdue(began, isUrgent: dependencies.Queue.IsClosed);
    }

    /// <summary>
    /// Fails or sets aside the write batches that have made the attempt fail. Returns those to try again at once.
    /// </summary>
    private async ValueTask<IReadOnlyList<CommitUnit>> RemoveAffectedAsync(
        IReadOnlyList<CommitUnit> units, CommitAttempt attempt)
    {
        switch (attempt)
        {
            case CommitAttempt.ShardsLost lost:
                return outcomes.FailLost(units, lost.Shards);

            case CommitAttempt.Undecided undecided:
                // Write batches wait apart if their sending limit depends on another running commit.
                return Blocked.Keep(units, undecided.Concerns);

            case CommitAttempt.Locked locked when units.Count > 0:
                return await SetAsideAsync(units, locked).ConfigureAwait(false);

            default:
                // A conflict with another transaction, or a probe that has met a lock, is repeated unchanged.
                return units;
        }
    }

    /// <summary>Runs the transaction once. If the reply is lost, it finds out what has happened.</summary>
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

        var isCommitted = attempt is CommitAttempt.Committed;
        if (spoolChange != 0)
        {
            dependencies.Spool.End(isCommitted ? spoolChange : 0);
        }

        if (isCommitted && units.Count > 0)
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
            var isCommitted = await connection.LookUpAsync().ConfigureAwait(false);
            if (isCommitted == true)
            {
                PostgresLog.OutcomeKnown(dependencies.Log, units.Count, "committed");
                return new CommitAttempt.Committed();
            }

            if (isCommitted == false)
            {
                // The transaction is retried, unless one of its own values caused the failure.
                PostgresLog.OutcomeKnown(dependencies.Log, units.Count, "not committed");
                return unknown.IsOfUnit
                    ? new CommitAttempt.Refused(unknown.Reason)
                    : new CommitAttempt.Again(unknown.Reason);
            }

            if (ReportIfRolledBack() is { } lost)
            {
                return new CommitAttempt.Failed(lost);
            }

            health.Failed(new(unknown.Reason), isUnavailable: true);
            if (dependencies.Queue.IsClosed)
            {
                return new CommitAttempt.Failed(unknown.Reason);
            }

            await Task.Delay(health.Backoff, dependencies.Time).ConfigureAwait(false);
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

        // A row is locked, but it is not known which write batch needs it.
        Blocked.KeepAll(units);
        return [];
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
            outcomes.Refuse(units[0], reason);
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
            await WriteAsync(first, isBuilt: false).ConfigureAwait(false);
            await WriteAsync(second, isBuilt: false).ConfigureAwait(false);
            return;
        }

        List<CommitUnit> others = [];
        foreach (var unit in units)
        {
            if (repeats.TryGetValue(unit, out var ownReason))
            {
                outcomes.Refuse(unit, ownReason);
            }
            else
            {
                others.Add(unit);
            }
        }

        if (others.Count > 0)
        {
            await WriteAsync(others, isBuilt: false).ConfigureAwait(false);
        }
    }

    /// <summary>Returns null unless the database has lost commits of this connection.</summary>
    private string? ReportIfRolledBack()
    {
        if (connection.Rollback is { } lost)
        {
            dependencies.Availability.ReportRollback(lost);
        }

        return connection.Rollback;
    }

    private void Fail(IReadOnlyList<CommitUnit> units, CommitAttempt.Failed failure, bool isUnavailable)
    {
        health.Failed(failure, isUnavailable);
        outcomes.Fail(units, failure.IsOutOfSpace);
    }
}
