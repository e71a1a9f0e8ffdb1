using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Cluster.Wire;

/// <summary>The identity that a node presents on its links.</summary>
/// <param name="Cluster">See <see cref="ClusterTable"/>.</param>
/// <param name="Name">The node's name, for logs.</param>
/// <param name="ProgramVersion">The program's version, for logs.</param>
[Obsolete(Superseded.ByClusterSharding)]
public sealed record LinkIdentity(string Cluster, NodePeer Self, string Name, string ProgramVersion)
{
    /// <summary>The newest wire version that this program speaks.</summary>
    public const int Newest = 2;

    /// <summary>Oldest supported version. Version N works with N - 1 only. Version 1 did not use Akka.Remote.</summary>
    public int OldestWireVersion { get; init; } = 2;

    /// <summary>Incremented for every change that a peer on the previous version could not read.</summary>
    public int NewestWireVersion { get; init; } = Newest;

    public Hello ToHello(NodePeer to) => new()
    {
        Cluster = Cluster,
        Node = Self.Id.Value,
        Incarnation = Self.Incarnation.Value,
        Name = Name,
        OldestWireVersion = OldestWireVersion,
        NewestWireVersion = NewestWireVersion,
        ProgramVersion = ProgramVersion,
        ToNode = to.Id.Value,
        ToIncarnation = to.Incarnation.Value,
    };

    /// <summary>Decides whether to accept a link from the sender of a Hello, and in which protocol version.</summary>
    /// <param name="expected">The row of the node that the sender claims to be, or null if there is none.</param>
    /// <returns>The refusal is Unspecified when the link is accepted.</returns>
    public (RefusalReason Refusal, int WireVersion) Judge(Hello hello, NodeRow? expected)
    {
        if (hello.Cluster != Cluster)
        {
            return (RefusalReason.Cluster, 0);
        }

        if (hello.ToNode != Self.Id.Value || hello.ToIncarnation != Self.Incarnation.Value)
        {
            return (RefusalReason.Incarnation, 0);
        }

        if (expected is null || expected.Id.Value != hello.Node)
        {
            return (RefusalReason.UnknownNode, 0);
        }

        if (expected.Incarnation.Value != hello.Incarnation)
        {
            return (RefusalReason.Incarnation, 0);
        }

        var version = Math.Min(NewestWireVersion, hello.NewestWireVersion);
        return version < Math.Max(OldestWireVersion, hello.OldestWireVersion)
            ? (RefusalReason.Version, 0)
            : (RefusalReason.Unspecified, version);
    }
}
