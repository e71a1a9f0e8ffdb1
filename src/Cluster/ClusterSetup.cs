using Akka.Actor;
using Akka.Actor.Setup;
using MailCluster.Actors.Cluster;

namespace MailCluster.Cluster;

/// <summary>Passes this node's shard claims to the plug-ins that Akka creates by type name.</summary>
internal sealed class ClusterSetup(ShardClaims claims) : Setup
{
    public ShardClaims Claims => claims;

    public static ClusterSetup Of(ActorSystem system) => system.Settings.Setup.Get<ClusterSetup>().Value;
}
