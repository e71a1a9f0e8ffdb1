using System.Diagnostics.Metrics;
using MailCluster.Actors;

namespace MailCluster.Cluster;

/// <summary>Metrics of the links between nodes. All tag values come from fixed sets.</summary>
internal sealed class LinkMetrics
{
    private static readonly KeyValuePair<string, object?> AsksTag = new("lane", "asks");
    private static readonly KeyValuePair<string, object?> BulkTag = new("lane", "bulk");

    private readonly UpDownCounter<long> _up;
    private readonly Counter<long> _ended;
    private readonly Counter<long> _reconnected;
    private readonly Counter<long> _dialFailures;
    private readonly Counter<long> _refusedPeers;
    private readonly Counter<long> _framesSent;
    private readonly Counter<long> _framesReceived;
    private readonly Counter<long> _octetsSent;
    private readonly Counter<long> _octetsReceived;
    private readonly Counter<long> _refusedFrames;
    private readonly Counter<long> _flushes;
    private readonly Counter<long> _addresses;

    public LinkMetrics(IMeterFactory meters)
    {
        var meter = meters.Create("MailCluster");
        string[] lanes = ["asks", "bulk"];
        var faults = Enum.GetValues<LinkFault>().Select(LinkFaults.NameOf).ToArray();
        _up = meter.CreateUpDownCounter<long>("mailcluster.links.up", "{link}", "Links to other nodes that are up.");
        _ended = meter.CreateCounter<long>(
            "mailcluster.links.ended", "{link}", "Established links to other nodes that ended, by reason.")
            .WithSeries(("reason", Enum.GetValues<LinkEnd>().Select(LinkEnds.NameOf)));
        _reconnected = meter.CreateCounter<long>(
            "mailcluster.links.reconnects", "{link}", "Links to other nodes that were re-established after an "
                + "interruption.");
        _dialFailures = meter.CreateCounter<long>(
            "mailcluster.links.dial.failures", "{attempt}", "Failed attempts to link to another node, by reason.")
            .WithSeries(("reason", faults));
        _refusedPeers = meter.CreateCounter<long>(
            "mailcluster.links.handshakes.refused", "{connection}",
            "Connections to the cluster port that were refused, by reason.")
            .WithSeries(("reason", faults));
        _framesSent = meter.CreateCounter<long>("mailcluster.links.frames.sent", "{frame}", "Frames sent to other "
            + "nodes, by lane: asks (requests and replies) or bulk (parts of large replies).")
            .WithSeries(("lane", lanes));
        _framesReceived = meter.CreateCounter<long>(
            "mailcluster.links.frames.received", "{frame}", "Frames received from other nodes, by lane: asks (requests "
                + "and replies) or bulk (parts of large replies).")
            .WithSeries(("lane", lanes));
        _octetsSent = meter.CreateCounter<long>(
            "mailcluster.links.octets.sent", "By", "Bytes sent to other nodes, by lane: asks (requests and replies) or "
                + "bulk (parts of large replies).")
            .WithSeries(("lane", lanes));
        _octetsReceived = meter.CreateCounter<long>(
            "mailcluster.links.octets.received", "By", "Bytes received from other nodes, by lane: asks (requests and "
                + "replies) or bulk (parts of large replies).")
            .WithSeries(("lane", lanes));
        _refusedFrames = meter.CreateCounter<long>(
            "mailcluster.links.frames.refused", "{frame}",
            "Frames for other nodes that could not be queued for sending, by reason (no_link, full, too_long).")
            .WithSeries(("reason", ["no_link", "full", "too_long"]));
        _flushes = meter.CreateCounter<long>(
            "mailcluster.links.flushes", "{flush}",
            "Messages passed to Akka.Remote. Each holds one frame, so this equals the number of frames sent.");
        _addresses = meter.CreateCounter<long>(
            "mailcluster.links.address.failures", "{attempt}",
            "Failed attempts to connect to the advertised address of a node that can itself reach this node.");
    }

    public void Up(bool isAgain)
    {
        _up.Add(1);
        if (isAgain)
        {
            _reconnected.Add(1);
        }
    }

    public void Down(LinkEnd end)
    {
        _up.Add(-1);
        _ended.Add(1, new KeyValuePair<string, object?>("reason", LinkEnds.NameOf(end)));
    }

    public void DialFailed(LinkFault fault) =>
        _dialFailures.Add(1, new KeyValuePair<string, object?>("reason", LinkFaults.NameOf(fault)));

    public void AddressUnreachable() => _addresses.Add(1);

    public void HandshakeRefused(LinkFault fault) =>
        _refusedPeers.Add(1, new KeyValuePair<string, object?>("reason", LinkFaults.NameOf(fault)));

    public void Sent(int octets, bool isBulk)
    {
        _flushes.Add(1);
        _framesSent.Add(1, isBulk ? BulkTag : AsksTag);
        _octetsSent.Add(octets, isBulk ? BulkTag : AsksTag);
    }

    public void Received(int octets, bool isBulk)
    {
        _framesReceived.Add(1, isBulk ? BulkTag : AsksTag);
        _octetsReceived.Add(octets, isBulk ? BulkTag : AsksTag);
    }

    /// <param name="reason">One of the fixed labels that the instrument lists.</param>
    public void FrameRefused(string reason) =>
        _refusedFrames.Add(1, new KeyValuePair<string, object?>("reason", reason));
}
