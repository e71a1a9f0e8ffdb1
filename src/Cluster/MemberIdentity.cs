using System.Globalization;
using Akka.Cluster;
using MailCluster.Shared.Cluster;

namespace MailCluster.Cluster;

/// <summary>Encodes a node's id and incarnation as an Akka cluster role, such as "node-5-start-17".</summary>
internal static class MemberIdentity
{
    public static string RoleOf(NodePeer peer) =>
        string.Create(CultureInfo.InvariantCulture, $"node-{peer.Id.Value}-start-{peer.Incarnation.Value}");

    public static NodePeer? Of(Member member)
    {
        foreach (var role in member.Roles)
        {
            if (role.Split('-') is ["node", var id, "start", var incarnation]
                && int.TryParse(id, NumberStyles.None, CultureInfo.InvariantCulture, out var node)
                && long.TryParse(incarnation, NumberStyles.None, CultureInfo.InvariantCulture, out var start))
            {
                return new NodePeer(new NodeId(node), new Incarnation(start));
            }
        }

        return null;
    }
}
