using System.Diagnostics.Metrics;
using MailCluster.Actors;

namespace MailCluster.Frontend.Edge.Web;

/// <summary>The metrics of CalDAV and CardDAV. All tag values come from fixed sets.</summary>
internal sealed class DavMetrics
{
    private static readonly string[] Methods =
    [
        "OPTIONS", "PROPFIND", "PROPPATCH", "REPORT", "GET", "HEAD", "PUT", "DELETE", "COPY", "MOVE", "MKCOL",
        "MKCALENDAR", "POST", "other",
    ];

    private static readonly string[] StatusClasses = ["2xx", "3xx", "4xx", "5xx"];

    private readonly Counter<long> _requests;
    private readonly Counter<double> _seconds;
    private readonly Counter<long> _logins;

    public DavMetrics(IMeterFactory meters)
    {
        var meter = meters.Create("MailCluster");
        _requests = meter.CreateCounter<long>(
            "mailcluster.dav.requests", "{request}", "CalDAV and CardDAV requests, by method and class of status.")
            .WithSeries(("method", Methods), ("status", StatusClasses));
        _seconds = meter.CreateCounter<double>(
            "mailcluster.dav.request_time", "s", "The time that CalDAV and CardDAV requests took, by method.")
            .WithSeries(("method", Methods));
        _logins = meter.CreateCounter<long>(
            "mailcluster.dav.logins", "{login}",
            "CalDAV and CardDAV logins, by scheme and verdict. A connection that repeats its password counts once.")
            .WithSeries(
                ("scheme", ["Basic", "Negotiate", "Bearer"]),
                ("verdict", ["accepted", "refused", "malformed", "unavailable"]));
    }

    public void Answered(string method, int status, TimeSpan duration)
    {
        var tag = new KeyValuePair<string, object?>("method", Methods.Contains(method) ? method : "other");
        _requests.Add(1, tag, new("status", StatusClasses[Math.Clamp(status / 100, 2, 5) - 2]));
        _seconds.Add(duration.TotalSeconds, tag);
    }

    public void LoggedIn(string scheme, string verdict) =>
        _logins.Add(1, new("scheme", scheme), new("verdict", verdict));
}
