using System.Globalization;
using Akka.Cluster.Sharding;
using MailCluster.Actors.Shards;
using MailCluster.Shared.Cluster;

namespace MailCluster.Cluster;

/// <summary>Tells the region which entity a message is for, and which of the 128 shards that entity lives in.</summary>
internal sealed class MailExtractor : IMessageExtractor
{
    private static readonly string[] ShardIds =
        [.. Enumerable.Range(0, ShardGroup.Count).Select(number => number.ToString(CultureInfo.InvariantCulture))];

    public static string ShardIdOf(ShardGroup group) => ShardIds[group.Number];

    public string? EntityId(object message) => (message as EntityEnvelope)?.To.Id;

    /// <summary>The entity gets the whole envelope, because it needs the reply address and the deadline.</summary>
    public object EntityMessage(object message) => message;

    public string? ShardId(object message) => EntityId(message) is { } id ? ShardId(id, message) : null;

    public string ShardId(string entityId, object? messageHint = null) => ShardIdOf(
        messageHint is EntityEnvelope envelope ? ShardGroup.Of(envelope.To.Shard) : EntityAddress.GroupOf(entityId));
}
