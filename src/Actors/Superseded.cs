namespace MailCluster.Actors;

/// <summary>The texts of the Obsolete attributes in this folder.</summary>
internal static class Superseded
{
    public const string ByClusterSharding =
        "Nodes send their requests through Akka.Cluster.Sharding and no longer use this type.";

    public const string AsksParameter = "Use the constructor without ShardAsks. This one ignores that argument.";
}
