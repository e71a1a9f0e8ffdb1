using System.Globalization;
using Akka.Cluster.Sharding;
using MailCluster.Shared.Cluster;

namespace MailCluster.Frontend.Cluster;

/// <summary>
/// The only Akka shard region type. Each Akka shard is a <see cref="ShardGroup"/> with one entity of the same number.
/// The region only carries requests to start entities; mail goes directly to the owner named in the table.
/// </summary>
internal static class ShardRegions
{
    public const string Name = "mail";

    public static ShardRegion.StartEntity Start(ShardGroup group) =>
        new(group.Number.ToString(CultureInfo.InvariantCulture));

    public static ShardGroup GroupOf(string entity) => new(int.Parse(entity, CultureInfo.InvariantCulture));

    public sealed class Extractor : IMessageExtractor
    {
        /// <summary>Returns null: the only message is StartEntity, which the region handles itself.</summary>
        public string? EntityId(object message) => null;

        public object EntityMessage(object message) => message;

        public string? ShardId(object message) => null;

        public string ShardId(string entityId, object? messageHint = null) => entityId;
    }
}
