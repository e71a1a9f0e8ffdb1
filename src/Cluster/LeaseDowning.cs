using Akka.Actor;
using Akka.Cluster;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Runtime;
using MailCluster.Shared.Cluster;

namespace MailCluster.Frontend.Cluster;

/// <summary>
/// A member is down when its lease in the table of nodes has ended, and for no other reason. Nothing is waited for
/// beyond that: what it still might write, the database refuses.
/// </summary>
/// <remarks>Made by Akka by its type name with exactly these two.</remarks>
public sealed class LeaseDowningProvider(ActorSystem system, Akka.Cluster.Cluster cluster) : IDowningProvider
{
    public TimeSpan DownRemovalMargin => TimeSpan.Zero;

    public Props DowningActorProps => Props.Create(() => new LeaseDowning(cluster, NodeSetup.Of(system)));
}

/// <summary>Hears every table that this node reads while its own lease is good.</summary>
internal sealed class LeaseDowning : ReceiveActor
{
    public LeaseDowning(Akka.Cluster.Cluster cluster, NodeSetup node)
    {
        var told = new HashSet<UniqueAddress>();
        var log = node.Loggers.CreateLogger("MailCluster.Cluster");
        Receive<ClusterTable>(table =>
        {
            var state = cluster.State;
            told.RemoveWhere(address => state.Members.All(member => member.UniqueAddress != address));
            foreach (var member in state.Members)
            {
                if (member.UniqueAddress == cluster.SelfUniqueAddress || member.Status == MemberStatus.Down
                    || MemberIdentity.Of(member) is not { } peer || !IsGone(table, peer))
                {
                    continue;
                }

                // It says good-bye, and has given back its lease.
                if (member.Status is MemberStatus.Leaving or MemberStatus.Exiting
                    && !state.Unreachable.Contains(member))
                {
                    continue;
                }

                if (told.Add(member.UniqueAddress))
                {
                    ClusterLog.Downed(log, peer.Id.Value, peer.Incarnation.Value);
                }

                cluster.Down(member.Address);
            }
        });
    }

    protected override void PreStart() => Context.System.EventStream.Subscribe(Self, typeof(ClusterTable));

    /// <summary>A table that was read before the member joined has an earlier start of its node.</summary>
    private static bool IsGone(ClusterTable table, NodePeer peer) => table.Nodes.Any(row => row.Id == peer.Id
        && (row.Incarnation.Value > peer.Incarnation.Value || (row.Peer == peer && row.State == NodeState.Down)));
}
