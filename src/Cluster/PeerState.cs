using Akka.Actor;
using MailCluster.Actors.Cluster;
using MailCluster.Shared.Cluster;

namespace MailCluster.Cluster;

/// <summary>The link to one incarnation of another node, as <see cref="PeerMonitor"/> sees it.</summary>
/// <param name="address">Null if the node's advertised address is invalid.</param>
internal sealed class PeerState(NodeRow row, Address? address, EntityRelay relay, LinkDependencies around)
{
    private readonly LinkError _error = new(around);
    private DateTimeOffset? _upSince;
    private int _wireVersion;
    private bool _wasUp;
    private bool _hasDropped;

    public NodeRow Row { get; set; } = row;

    public Address? Address => address;

    public bool IsUp => _upSince is not null;

    /// <summary>How long introductions have got neither an answer nor an error.</summary>
    public TimeSpan Unanswered { get; set; }

    /// <summary>True if the peer has reached this node since the last failed attempt to connect to it.</summary>
    public bool HasReachedUs { get; set; }

    public void Up(int wireVersion)
    {
        (_upSince, _wireVersion, _hasDropped) = (around.Time.GetUtcNow(), wireVersion, false);
        around.Metrics.Up(isAgain: _wasUp);
        _wasUp = true;
        _error.Over();
        LinkLog.Up(around.Log, Row.Id.Value, Row.Name, Row.Incarnation.Value, wireVersion, Row.Version);
        Publish();
        relay.PeerUp(Row.Peer);
    }

    public void Down(LinkEnd end, bool hasDropped = false)
    {
        if (!IsUp)
        {
            return;
        }

        (_upSince, _wireVersion, _hasDropped, HasReachedUs) = (null, 0, hasDropped, false);
        around.Metrics.Down(end);
        _error.Ended(end);
        LinkLog.Down(
            around.Log, LinkEnds.IsPlanned(end) ? LogLevel.Information : LogLevel.Warning, Row.Id.Value,
            Row.Incarnation.Value, end);
        Publish();
        relay.PeerDown(Row.Peer, hasLeft: end == LinkEnd.PeerLeft && !hasDropped);
    }

    public void Refused(LinkFault fault, string detail)
    {
        _hasDropped = LinkFaults.IsPassing(fault);
        Failed(fault, detail);
    }

    public void Failed(LinkFault fault, string detail)
    {
        _error.Describe(Row, fault, detail);
        Publish();
    }

    public void Publish() =>
        around.Table.SetStatus(new(Row.Peer, Row.Name, Row.Address, _upSince, _wireVersion, _hasDropped, _error.Text));
}
