using MailCluster.Shared.Cluster;

namespace MailCluster.Frontend.Cluster;

/// <summary>Why there is no link to a peer, for the administrator: said when it changes, and now and then.</summary>
internal sealed class LinkTrouble(LinkSurroundings around)
{
    private readonly long _made = around.Time.GetTimestamp();
    private LinkFault? _warned;
    private long _warnedAt;

    /// <summary>Null: there has been none.</summary>
    public string? Text { get; private set; }

    public void Say(NodeRow row, LinkFault fault, string detail)
    {
        around.Metrics.DialFailed(fault);
        Text = $"{LinkFaults.TextOf(fault)} ({detail})";
        var isTold = _warned == fault && around.Time.GetElapsedTime(_warnedAt) < around.Options.WarningInterval;

        // A node is in the table before its port is open, and tables are read at different times.
        var isSoon = (LinkFaults.IsPassing(fault) || row.State == NodeState.Joining)
            && around.Time.GetElapsedTime(_made) < around.Options.Settling;
        if (!isTold && !isSoon)
        {
            _warned = fault;
            _warnedAt = around.Time.GetTimestamp();
        }

        var level = isTold || isSoon ? LogLevel.Debug : LogLevel.Warning;
        LinkLog.DialFailed(around.Log, level, row.Id.Value, row.Name, row.Address, Text);
    }

    public void Ended(LinkEnd end) => Text = LinkEnds.TextOf(end);

    public void Over() => (Text, _warned) = (null, null);
}
