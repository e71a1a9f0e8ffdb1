using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Cluster;

namespace MailCluster.Simulation.Store;

internal enum TransactionEnd
{
    Committed,

    /// <summary>The database was unreachable, so nothing was sent.</summary>
    NotBegun,

    /// <summary>The connection broke after the batch was sent. The commit token shows whether it committed.</summary>
    Unknown,

    /// <summary>This incarnation may no longer write.</summary>
    Fenced,

    /// <summary>The node does not own some of the shards in that epoch.</summary>
    ShardsLost,

    /// <summary>One unit conflicts with the stored data.</summary>
    UnitRefused,
}

/// <param name="Lost">The lost shards, for <see cref="TransactionEnd.ShardsLost"/>.</param>
/// <param name="Refused">The rejected unit, for <see cref="TransactionEnd.UnitRefused"/>.</param>
internal sealed record TransactionAnswer(
    TransactionEnd End, ImmutableArray<ShardEpoch> Lost = default, CommitUnit? Refused = null)
{
    public static readonly TransactionAnswer Unknown = new(TransactionEnd.Unknown);
}

/// <summary>One batch on the server. It continues even if its client has disconnected.</summary>
internal sealed class Transaction(NodePeer writer, long token, ImmutableArray<CommitUnit> units)
{
    private readonly TaskCompletionSource _ended = new();

    public NodePeer Writer => writer;

    public long Token => token;

    public ImmutableArray<CommitUnit> Units => units;

    /// <summary>Whether COMMIT is being written. It then becomes durable unless the server crashes first.</summary>
    public bool IsCommitting { get; set; }

    public bool IsOver { get; private set; }

    public Task Ended => _ended.Task;

    /// <summary>The rows that the transaction locks, in lock order: mailboxes, spool rows, body ids, senders.</summary>
    public ImmutableArray<(int Kind, long Id)> Rows { get; } = RowsOf(units);

    /// <summary>Returns the row of a receipt, which is locked before all others.</summary>
    public static (int Kind, long Id) RowOf(WriteKey key) => (-1, (key.Requester.Value << 20) + key.Slot);

    public void End()
    {
        IsOver = true;
        _ended.TrySetResult();
    }

    private static ImmutableArray<(int Kind, long Id)> RowsOf(ImmutableArray<CommitUnit> units) =>
    [
        .. units.SelectMany(unit => unit.Operations).Select(operation => operation switch
        {
            StoreOperation.InsertMessage insert => (0, insert.Mailbox.Value),
            StoreOperation.DeleteMessages delete => (0, delete.Mailbox.Value),
            StoreOperation.TakeSpooled taken => (1, taken.Id.Value),
            StoreOperation.DeferSpooled deferred => (1, deferred.Id.Value),
            StoreOperation.MarkSpooled marked => (1, marked.Id.Value),
            StoreOperation.InsertBody body => (2, body.Body.Value),
            StoreOperation.CountSent count => (3, count.User.Value),
            StoreOperation.RecordReceipt receipt => RowOf(receipt.Key),
            _ => (4, 0L),
        }).Where(row => row.Item1 < 4).Distinct().Order(),
    ];
}
