using System.Diagnostics.Metrics;

namespace MailCluster.Actors.Feedback;

/// <summary>The metrics of DMARC reports, TLS reports and complaints.</summary>
internal sealed class ReportMetrics
{
    private readonly Counter<long> _received;
    private readonly Counter<long> _sent;

    public ReportMetrics(IMeterFactory meters)
    {
        var meter = meters.Create("MailCluster");
        _received = meter.CreateCounter<long>(
            "mailcluster.feedback.received", "{report}",
            "Reports that have arrived, by kind. \"ignored\" counts repeated, unreadable and unproved ones.")
            .WithSeries(("kind", ["dmarc", "tls", "complaint", "ignored"]));
        _sent = meter.CreateCounter<long>(
            "mailcluster.feedback.sent", "{report}", "DMARC and TLS reports that this host has queued, by kind.")
            .WithSeries(("kind", ["dmarc", "tls"]));
    }

    public void Received(string kind) => _received.Add(1, new KeyValuePair<string, object?>("kind", kind));

    public void Sent(string kind) => _sent.Add(1, new KeyValuePair<string, object?>("kind", kind));
}
