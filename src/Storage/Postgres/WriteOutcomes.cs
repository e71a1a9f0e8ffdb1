using MailCluster.Actors.Storage;
using MailCluster.Shared.Cluster;
using MailCluster.Storage.Stores.Outbound;

namespace MailCluster.Storage.Postgres;

/// <summary>
/// Ends the write batches of one <see cref="LaneWriter"/>. It logs and counts each outcome, and passes it to the actors
/// that wait for it.
/// </summary>
internal sealed class WriteOutcomes(WriterDependencies dependencies)
{
    public void Committed(IReadOnlyList<CommitUnit> units)
    {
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

    /// <summary>Ends a write batch from which a contributor has withdrawn. That is not an error of the store.</summary>
    public void Withdrawn(CommitUnit unit) => End(unit, CommitOutcome.Refused);

    /// <summary>Ends a write batch that is invalid, or that conflicts with the stored data.</summary>
    public void Refuse(CommitUnit unit, string reason)
    {
        // A user who reaches the sending limit is not an error worth logging, and neither is a repeated write.
        if (reason is not (OutboundSql.OverLimit or ReceiptSql.Repeated))
        {
            StorageLog.UnitRefused(dependencies.Log, reason);
            dependencies.Metrics.UnitsRefused.Add(1);
        }

        End(unit, CommitOutcome.Refused);
    }

    /// <summary>Ends write batches that the database could not commit.</summary>
    public void Fail(IReadOnlyList<CommitUnit> units, bool isOutOfSpace = false)
    {
        dependencies.Metrics.UnitsFailed.Add(units.Count);
        foreach (var unit in units)
        {
            End(unit, isOutOfSpace ? CommitOutcome.OutOfSpace : CommitOutcome.StoreFailed);
        }
    }

    /// <summary>Fails the write batches that write to a lost shard, and returns the others.</summary>
    public List<CommitUnit> FailLost(IReadOnlyList<CommitUnit> units, IReadOnlyList<ShardId> lost)
    {
        var others = new List<CommitUnit>(units.Count);
        var failed = new List<CommitUnit>();
        foreach (var unit in units)
        {
            if (unit.Guards.Any(guard => lost.Contains(guard.Shard)))
            {
                failed.Add(unit);
            }
            else
            {
                others.Add(unit);
            }
        }

        PostgresLog.Fenced(dependencies.Log, failed.Count, string.Join(' ', lost.Select(shard => shard.Number)));
        dependencies.Metrics.UnitsFenced.Add(failed.Count);
        foreach (var unit in failed)
        {
            End(unit, CommitOutcome.StoreFailed);
        }

        return others;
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
}
