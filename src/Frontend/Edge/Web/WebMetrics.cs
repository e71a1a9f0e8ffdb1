using System.Diagnostics.Metrics;
using MailCluster.Actors;

namespace MailCluster.Frontend.Edge.Web;

/// <summary>The metrics of the public web listeners. All tag values come from fixed sets.</summary>
internal sealed class WebMetrics
{
    public const string NodeLimit = "node_limit";
    public const string SourceLimit = "source_limit";
    public const string BadProxyHeader = "proxy_header";

    private static readonly string[] StatusClasses = ["2xx", "3xx", "4xx", "5xx"];

    private readonly UpDownCounter<long> _open;
    private readonly Counter<long> _refused;
    private readonly Counter<long> _requests;

    public WebMetrics(IMeterFactory meters)
    {
        var meter = meters.Create("MailCluster");
        _open = meter.CreateUpDownCounter<long>(
            "mailcluster.web.connections", "{connection}", "Connections to the web listeners that are open now.");
        _refused = meter.CreateCounter<long>(
            "mailcluster.web.connections.refused", "{connection}",
            "Connections to the web listeners that were closed before a request, by reason.")
            .WithSeries(("reason", [NodeLimit, SourceLimit, BadProxyHeader]));
        _requests = meter.CreateCounter<long>(
            "mailcluster.web.requests", "{request}", "Requests to the web listeners, by area and class of status.")
            .WithSeries(
                ("area", ["api", "console", "dav", "discovery", "jmap", "scim", "none"]), ("status", StatusClasses));
    }

    public void Opened() => _open.Add(1);

    public void Closed() => _open.Add(-1);

    public void Refused(string reason) => _refused.Add(1, new KeyValuePair<string, object?>("reason", reason));

    public void Answered(string area, int status) =>
        _requests.Add(1, new("area", area), new("status", StatusClasses[Math.Clamp(status / 100, 2, 5) - 2]));
}
