namespace MailCluster.Actors.Cluster;

/// <summary>Hands a cluster node's shards to other nodes when it drains.</summary>
internal interface IShardDrain
{
    /// <summary>
    /// Completes when other nodes own all shards, when no node can take them, or on cancellation. Never throws: other
    /// nodes claim any remaining shards, as they do after a crash.
    /// </summary>
    Task HandOverAsync(CancellationToken cancellationToken);
}
