using MailCluster.Shared.Cluster;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Cluster;

internal static partial class ClusterAskLog
{
    [LoggerMessage(
        3200, LogLevel.Warning,
        "Node {Peer} sent a message that cannot be parsed, so it was dropped. Check that the nodes run compatible "
            + "versions.")]
    public static partial void Unreadable(ILogger log, NodePeer peer, Exception failure);

    [LoggerMessage(3201, LogLevel.Error, "Could not handle a request from node {Peer}.")]
    public static partial void HandlerFailed(ILogger log, NodePeer peer, Exception failure);

    [LoggerMessage(3202, LogLevel.Debug, "Retrying a request for shard {Shard}: {Why}.")]
    public static partial void GoesOn(ILogger log, ShardId shard, AskFailure why);
}
