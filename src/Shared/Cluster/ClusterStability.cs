namespace MailCluster.Shared.Cluster;

/// <summary>
/// Tells from successive reads of the table whether the cluster is stable: no node joins, drains or fails, and no shard
/// moves. A stable cluster polls and gossips only every <see cref="Interval"/> (decision 78).
/// </summary>
internal sealed class ClusterStability
{
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    /// <summary>Akka finishes a join or a leave some rounds of gossip after the table's last change.</summary>
    public static readonly TimeSpan Delay = TimeSpan.FromSeconds(10);

    /// <summary>
    /// A node with less left has missed a renewal, or has a short lease and therefore expects frequent heartbeats.
    /// </summary>
    private static readonly TimeSpan LeaseLeftMin = TimeSpan.FromSeconds(7.5);

    private (long Version, TimeSpan Since)? _unchanged;

    /// <summary>Returns whether the cluster is stable. Call it with each read, from one thread at a time.</summary>
    /// <param name="now">The time on a monotonic clock.</param>
    public bool Observe(ClusterTable table, TimeSpan now)
    {
        if (!table.Nodes.All(IsStable) || table.Shards.Any(static shard => shard.Owner is null))
        {
            Reset();
        }
        else if (_unchanged?.Version != table.Version)
        {
            _unchanged = (table.Version, now);
        }

        return now - _unchanged?.Since >= Delay;
    }

    /// <summary>Notes a disturbance that the table does not show.</summary>
    public void Reset() => _unchanged = null;

    private static bool IsStable(NodeRow node) => node.State == NodeState.Down
        || (node.State == NodeState.Up && node.LeaseLeft > LeaseLeftMin && node.Unreached.IsEmpty);
}
