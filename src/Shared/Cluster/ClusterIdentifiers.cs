namespace MailCluster.Shared.Cluster;

/// <summary>
/// A node's id in the table of nodes, 1 or more. It stays the same across restarts under the same name.
/// </summary>
public readonly record struct NodeId(int Value) : IComparable<NodeId>
{
    public int CompareTo(NodeId other) => Value.CompareTo(other.Value);
}

/// <summary>
/// Identifies one run of a node, so that its shards and connection permits can be distinguished from those of a dead
/// run. Values start at 1 and strictly increase across the whole cluster.
/// </summary>
public readonly record struct Incarnation(long Value) : IComparable<Incarnation>
{
    public int CompareTo(Incarnation other) => Value.CompareTo(other.Value);
}

/// <summary>
/// Identifies a shard: a part of a cell's mailboxes that one node owns at a time. Shards of cell 0 also hold the
/// per-client limits.
/// </summary>
/// <param name="Cell">The database that holds the shard. Always 0 while there is only one.</param>
/// <param name="Number">0 to <see cref="MailboxId.Shards"/> - 1.</param>
public readonly record struct ShardId(int Cell, int Number) : IComparable<ShardId>
{
    public static ShardId Of(MailboxId mailbox) => new(mailbox.Cell, mailbox.Shard);

    public int CompareTo(ShardId other) =>
        Cell != other.Cell ? Cell.CompareTo(other.Cell) : Number.CompareTo(other.Number);
}

/// <summary>
/// A shard and its ownership epoch. The epoch increases whenever the owner changes, and the store accepts writes only
/// under the current one (invariant I3). A single node always uses epoch 0.
/// </summary>
public readonly record struct ShardEpoch(ShardId Shard, long Epoch);

/// <summary>Identifies one incarnation of a node, as other nodes address it.</summary>
public readonly record struct NodePeer(NodeId Id, Incarnation Incarnation);
