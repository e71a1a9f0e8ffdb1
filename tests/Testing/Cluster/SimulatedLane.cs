using MailCluster.Actors.Storage;
using MailCluster.Shared.Cluster;

namespace MailCluster.Testing.Cluster;

/// <summary>
/// The commit queue of one process. Units are committed in order, and all complete units share one commit.
/// </summary>
public sealed class SimulatedLane(SimulatedMailDatabase database, SeededScheduler scheduler, NodePeer node)
    : ICommitter
{
    private readonly Queue<CommitUnit> _units = new();
    private bool _isScheduled;
    private bool _isDead;

    /// <summary>Makes the database unreachable from this process, so commits fail.</summary>
    public bool IsCutOff { get; set; }

    public bool TryEnqueue(CommitUnit unit)
    {
        if (_isDead || !database.TakesPlace(unit))
        {
            return false;
        }

        _units.Enqueue(unit);
        return true;
    }

    public void Completed(CommitUnit unit) => Schedule();

    /// <summary>
    /// Kills the process. The first units in the queue become durable and the rest are lost. No caller is notified.
    /// </summary>
    public void Crash(int durable)
    {
        for (; durable > 0 && _units.TryPeek(out var head) && head.IsComplete; durable--)
        {
            if (!_units.Dequeue().IsRefused && IsAllowed(head))
            {
                database.TryWrite(head);
            }
        }

        _units.Clear();
        _isDead = true;
        database.Forget(this);
    }

    internal void Schedule()
    {
        if (_isScheduled || database.IsHeld || _isDead)
        {
            return;
        }

        _isScheduled = true;
        if (database.CommitTime > TimeSpan.Zero)
        {
            scheduler.PostAfter(database.CommitTime, CommitHead);
        }
        else
        {
            // Commit without delay, interleaved with the actors that are ready to run.
            scheduler.Post(CommitHead);
        }
    }

    private void CommitHead()
    {
        _isScheduled = false;
        if (database.IsHeld || _isDead)
        {
            return;
        }

        List<CommitUnit> batch = [];
        while (_units.TryPeek(out var head) && head.IsComplete)
        {
            batch.Add(_units.Dequeue());
        }

        if (batch.Count == 0)
        {
            return;
        }

        if (database.CommitsToFail > 0 || IsCutOff)
        {
            database.CommitsToFail = Math.Max(database.CommitsToFail - 1, 0);
            End(batch, database.Failure);
            return;
        }

        // Like the real writer, report rejected units before committed ones.
        var fenced = batch.Where(unit => !IsAllowed(unit)).ToList();
        database.FencedOff += fenced.Count;
        var refused = batch.Except(fenced).Where(unit => unit.IsRefused || !database.TryWrite(unit)).ToList();
        End(fenced, CommitOutcome.StoreFailed);
        End(refused, CommitOutcome.Refused);
        End([.. batch.Except(fenced).Except(refused)], CommitOutcome.Committed);
    }

    private bool IsAllowed(CommitUnit unit) =>
        database.Fence is not { } fence || unit.Guards.All(guard => fence(node, guard));

    private void End(List<CommitUnit> units, CommitOutcome outcome)
    {
        foreach (var unit in units)
        {
            database.Ended.Add(unit);
            unit.End(outcome);
        }
    }
}
