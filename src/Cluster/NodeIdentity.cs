using MailCluster.Actors.Cluster.Wire;
using MailCluster.Shared.Cluster;
using Verdict = MailCluster.Actors.Cluster.Wire.IntroductionAnswer.Types.Verdict;

namespace MailCluster.Cluster;

/// <summary>The identity that a node presents to the others.</summary>
/// <param name="Cluster">See <see cref="ClusterTable"/>.</param>
internal sealed record NodeIdentity(string Cluster, NodePeer Self, string Name)
{
    /// <summary>The oldest supported wire version, which is that of 0.9.0.</summary>
    public int OldestWireVersion { get; init; } = 6;

    /// <summary>It increases with every change that a peer on the previous version could not read.</summary>
    public int NewestWireVersion { get; init; } = WireFrames.Version;

    public Introduction Introduce(NodePeer to) => new()
    {
        Cluster = Cluster,
        From = WireFrames.Write(Self),
        To = WireFrames.Write(to),
        OldestWireVersion = OldestWireVersion,
        NewestWireVersion = NewestWireVersion,
    };

    /// <param name="expected">The row of the node that the sender claims to be, or null if there is none.</param>
    public Verdict Judge(Introduction introduction, NodeRow? expected) =>
        introduction.Cluster != Cluster ? Verdict.OtherCluster
        : WireFrames.Read(introduction.To) != Self ? Verdict.OtherIncarnation
        : expected is null ? Verdict.UnknownNode
        : expected.Peer != WireFrames.Read(introduction.From) ? Verdict.OtherIncarnation
        : Math.Min(NewestWireVersion, introduction.NewestWireVersion)
            < Math.Max(OldestWireVersion, introduction.OldestWireVersion) ? Verdict.NoCommonVersion
        : Verdict.Accepted;

    /// <param name="addressed">The node that the peer meant to reach.</param>
    public IntroductionAnswer Answer(Verdict verdict, NodePeer addressed) => new()
    {
        Verdict = verdict,
        From = WireFrames.Write(addressed),
        OldestWireVersion = OldestWireVersion,
        NewestWireVersion = NewestWireVersion,
    };
}
