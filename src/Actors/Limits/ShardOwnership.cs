namespace MailCluster.Actors.Limits;

/// <summary>How complete the owner's connection counts for a shard are.</summary>
internal enum ShardOwnership
{
    /// <summary>All connection permits are known.</summary>
    Complete,

    /// <summary>The connection permits of a live node are unknown, so the counts are only a lower bound.</summary>
    Partial,

    /// <summary>The owner is still waiting for the other nodes' reports.</summary>
    Gathering,

    /// <summary>This node does not own the shard.</summary>
    NotHere,
}
