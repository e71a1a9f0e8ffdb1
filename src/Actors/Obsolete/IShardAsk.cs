using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Cluster;

/// <summary>A request to a shard's owner, local or remote. Implement it as a struct to avoid an allocation.</summary>
[Obsolete(Superseded.ByClusterSharding)]
public interface IShardAsk<TReply>
{
    ShardId Shard { get; }

    /// <summary>
    /// True if the request is safe to retry after a lost reply. It is then sent to the new owner if the old one dies
    /// while handling it. Other requests fail with <see cref="AskFailure.Interrupted"/>.
    /// </summary>
    bool IsRepeatable { get; }

    /// <summary>Runs the request when this node owns the shard, without serialisation.</summary>
    ValueTask<TReply> AskHere(TimeSpan patience);

    /// <param name="asks">Sends the request to the owning node (<see cref="ShardAsks.AskAsync"/>).</param>
    ValueTask<TReply> AskThere(ShardAsks asks, NodePeer home, TimeSpan patience);
}
