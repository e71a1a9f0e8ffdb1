using Akka.Actor;
using Akka.Cluster;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Runtime;
using MailCluster.Shared.Cluster;

namespace MailCluster.Cluster;

/// <summary>
/// Downs dead members. It receives every cluster table that this node reads while its lease is valid.
/// </summary>
internal sealed class LeaseDowning : ReceiveActor
{
    public LeaseDowning(Akka.Cluster.Cluster cluster, NodeSetup node)
    {
        var notified = new HashSet<UniqueAddress>();
        var log = node.Loggers.CreateLogger("MailCluster.Cluster");
        Receive<ClusterTable>(table =>
        {
            var state = cluster.State;
            notified.RemoveWhere(address => state.Members.All(member => member.UniqueAddress != address));
            foreach (var member in state.Members)
            {
                if (member.UniqueAddress == cluster.SelfUniqueAddress || member.Status == MemberStatus.Down
                    || MemberIdentity.Of(member) is not { } peer || !IsGone(table, peer))
                {
                    continue;
                }

                // The member is leaving gracefully and has released its lease.
                if (member.Status is MemberStatus.Leaving or MemberStatus.Exiting
                    && !state.Unreachable.Contains(member))
                {
                    continue;
                }

                if (notified.Add(member.UniqueAddress))
                {
                    ClusterLog.Downed(log, peer.Id.Value, peer.Incarnation.Value);
                }

                cluster.Down(member.Address);
            }
        });
    }

    protected override void PreStart() => Context.System.EventStream.Subscribe(Self, typeof(ClusterTable));

    /// <summary>
    /// Whether the member is down or replaced. An older incarnation in the table only means a stale read.
    /// </summary>
    private static bool IsGone(ClusterTable table, NodePeer peer) => table.Nodes.Any(row => row.Id == peer.Id
        && (row.Incarnation.Value > peer.Incarnation.Value || (row.Peer == peer && row.State == NodeState.Down)));
}
