using MailCluster.Actors.Storage;
using MailCluster.Storage.Stores.Outbound;

namespace MailCluster.Storage.Postgres;

/// <summary>
/// Tracks the write batches that a writer leaves for a later transaction. Batches with other targets may overtake them,
/// so that one busy mailbox or one refusal does not cost everybody several slow commits (invariant I15).
/// </summary>
internal sealed class PostponedWrites
{
    private readonly HashSet<WriteTarget> _targets = [];

    public List<CommitUnit> Units { get; } = [];

    /// <summary>
    /// Splits a refused transaction in two, to be written in this order. The first part has the batches that are
    /// unlikely to be the cause. If that does not separate any, the parts are the halves.
    /// </summary>
    public static (List<CommitUnit> First, List<CommitUnit> Second) Split(
        IReadOnlyList<CommitUnit> units, string reason)
    {
        var first = new List<CommitUnit>();
        var second = new PostponedWrites();
        foreach (var unit in units)
        {
            if (second.MustPrecede(unit) || IsSuspect(unit, reason))
            {
                second.Add(unit);
            }
            else
            {
                first.Add(unit);
            }
        }

        if (first.Count > 0 && second.Units.Count > 0)
        {
            return (first, second.Units);
        }

        // A lone suspect at the head is tried alone, and all that follow it then share one commit.
        var isLone = first.Count == 0 && !units.Skip(1).Any(unit => IsSuspect(unit, reason));
        var cut = isLone ? 1 : units.Count / 2;
        return ([.. units.Take(cut)], [.. units.Skip(cut)]);
    }

    /// <summary>
    /// Returns whether the postponed batches must precede this one, which is then postponed too. A batch without
    /// targets overtakes nothing.
    /// </summary>
    public bool MustPrecede(CommitUnit unit)
    {
        if (Units.Count == 0)
        {
            return false;
        }

        var targets = WriteTarget.AllOf(unit);
        return targets.Length == 0 || _targets.Overlaps(targets);
    }

    public void Add(CommitUnit unit)
    {
        Units.Add(unit);
        _targets.UnionWith(WriteTarget.AllOf(unit));
    }

    public void Clear()
    {
        Units.Clear();
        _targets.Clear();
    }

    private static bool IsSuspect(CommitUnit unit, string reason) =>
        unit.Operations.Any(operation => MayCause(operation, reason));

    /// <summary>Guesses the cause of the refusals that clients can provoke. A wrong guess only costs time.</summary>
    private static bool MayCause(StoreOperation operation, string reason) => reason switch
    {
        OutboundSql.OverLimit => operation is StoreOperation.CountSent,
        ReceiptSql.Repeated => operation is StoreOperation.RecordReceipt,
        FolderSql.FolderExists => operation is StoreOperation.InsertFolder or StoreOperation.RenameFolder,
        _ => operation is StoreOperation.DeleteMessages or StoreOperation.RenameFolder or StoreOperation.DeleteFolder,
    };
}
