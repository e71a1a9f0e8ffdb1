using System.Diagnostics.Metrics;

namespace MailCluster.Actors.Scheduling;

internal sealed class SchedulingMetrics
{
    private static readonly string[] Results =
        ["applied", "junk", "unverified", "invalid", "unsupported", "unauthorized", "unknown", "outdated", "failed"];

    private readonly Counter<long> _received;
    private readonly Counter<long> _sent;

    public SchedulingMetrics(IMeterFactory meters)
    {
        var meter = meters.Create("MailCluster");
        _received = meter.CreateCounter<long>(
            "mailcluster.scheduling.received", "{message}",
            "Delivered messages with a calendar part, by whether they were applied to the calendar or why not.")
            .WithSeries(("result", Results));
        _sent = meter.CreateCounter<long>(
            "mailcluster.scheduling.sent", "{message}",
            "Invitations, replies and cancellations that calendars have queued, counted for each recipient.")
            .WithSeries(("destination", ["local", "remote"]));
    }

    public void Received(SchedulingResult result) =>
        _received.Add(1, new KeyValuePair<string, object?>("result", Results[(int)result]));

    public void Sent(int local, int remote)
    {
        _sent.Add(local, new KeyValuePair<string, object?>("destination", "local"));
        _sent.Add(remote, new KeyValuePair<string, object?>("destination", "remote"));
    }
}
