using Akka.Actor;
using Akka.Actor.Setup;
using MailCluster.Actors.Cluster;

namespace MailCluster.Frontend.Cluster;

/// <summary>What plug-ins that Akka makes by their type name need of the node's part in the cluster.</summary>
internal sealed class ClusterSetup(ShardClaims claims) : Setup
{
    public ShardClaims Claims => claims;

    public static ClusterSetup Of(ActorSystem system) => system.Settings.Setup.Get<ClusterSetup>().Value;
}
