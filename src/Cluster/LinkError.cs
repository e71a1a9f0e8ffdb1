using MailCluster.Shared.Cluster;

namespace MailCluster.Cluster;

/// <summary>
/// Tracks why the link to a peer is down. Logs a warning when the reason changes, and then periodically.
/// </summary>
internal sealed class LinkError(LinkDependencies around)
{
    private readonly long _made = around.Time.GetTimestamp();
    private LinkFault? _warned;
    private long _warnedAt;

    /// <summary>The last error, or null if there is none.</summary>
    public string? Text { get; private set; }

    public void Describe(NodeRow row, LinkFault fault, string detail)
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
