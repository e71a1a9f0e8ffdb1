using System.Collections.Concurrent;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Cluster;
using MailCluster.Shared.Cluster;

namespace MailCluster.Frontend.Tests.Cluster;

/// <summary>Records, in order, the links of a node that come up or go down, and the texts that it receives.</summary>
internal sealed class HeardFrames
{
    private readonly ConcurrentQueue<string> _events = new();

    public HeardFrames(EntityRelay relay, NodeLinks links)
    {
        relay.LinkUp += peer => _events.Enqueue(FormattableString.Invariant(
            $"up {Name(peer)} v{links.Status.Single(status => status.Peer == peer).WireVersion}"));
        relay.LinkDown += peer => _events.Enqueue($"down {Name(peer)}");
        relay.Handle<OutboundArrived>((_, text) => _events.Enqueue(text.Domain));
    }

    public IReadOnlyList<string> Events => [.. _events];

    public int Count(string what) => _events.Count(heard => heard == what);

    public bool WasUp(NodePeer peer) =>
        _events.Any(heard => heard.StartsWith($"up {Name(peer)} ", StringComparison.Ordinal));

    private static string Name(NodePeer peer) =>
        FormattableString.Invariant($"{peer.Id.Value}.{peer.Incarnation.Value}");
}
