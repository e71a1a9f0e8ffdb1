using System.Collections.Immutable;

namespace MailCluster.Shared.Cluster;

/// <summary>
/// Eight shards of cell 0 that have the same owner and move together. A group is one shard in Akka.Cluster.Sharding,
/// whose coordinator slows down as the number of shards grows.
/// </summary>
/// <param name="Number">0 to <see cref="Count"/> - 1.</param>
public readonly record struct ShardGroup(int Number)
{
    /// <summary>The number of shards in a group.</summary>
    public const int Size = 8;

    public const int Count = MailboxId.Shards / Size;

    public ImmutableArray<ShardId> Shards
    {
        get
        {
            var first = Number * Size;
            return [.. Enumerable.Range(first, Size).Select(static number => new ShardId(0, number))];
        }
    }

    public static ShardGroup Of(ShardId shard) => new(shard.Number / Size);
}
