using Akka.Actor;
using Akka.Cluster;
using MailCluster.Actors.Runtime;
using MailCluster.Cluster;

namespace MailCluster.Frontend.Cluster;

/// <summary>
/// Downs an Akka member only when its lease in the table of nodes has ended. No safety margin is needed, because the
/// database rejects any late writes from that member.
/// </summary>
/// <remarks>Akka creates this class by type name and requires exactly these two constructor parameters.</remarks>
public sealed class LeaseDowningProvider(ActorSystem system, Akka.Cluster.Cluster cluster) : IDowningProvider
{
    public TimeSpan DownRemovalMargin => TimeSpan.Zero;

    public Props DowningActorProps => Props.Create(() => new LeaseDowning(cluster, NodeSetup.Of(system)));
}
