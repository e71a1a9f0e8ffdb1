using System.Globalization;
using Akka.Cluster.Sharding;
using MailCluster.Shared.Cluster;

namespace MailCluster.Frontend.Cluster;

/// <summary>
/// The one region type: an Akka shard is a <see cref="ShardGroup"/> and has one entity of the same number. Mail does
/// not go through the region but to the home that the table names, so all it ever carries is the wish that an entity
/// starts.
/// </summary>
internal static class ShardRegions
{
    public const string Name = "mail";

    public static ShardRegion.StartEntity Start(ShardGroup group) =>
        new(group.Number.ToString(CultureInfo.InvariantCulture));

    public static ShardGroup GroupOf(string entity) => new(int.Parse(entity, CultureInfo.InvariantCulture));

    public sealed class Extractor : IMessageExtractor
    {
        /// <summary>Nothing but the wish to start, which the region understands by itself.</summary>
        public string? EntityId(object message) => null;

        public object EntityMessage(object message) => message;

        public string? ShardId(object message) => null;

        public string ShardId(string entityId, object? messageHint = null) => entityId;
    }
}
