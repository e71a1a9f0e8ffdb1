using System.Diagnostics.Metrics;

namespace MailCluster.Actors.Tracing;

public sealed class TraceMetrics
{
    private static readonly KeyValuePair<string, object?> Store = new("why", "store");
    private static readonly KeyValuePair<string, object?> Source = new("why", "source");

    private readonly Counter<long> _events;
    private readonly Counter<long> _dropped;

    public TraceMetrics(IMeterFactory meters)
    {
        var meter = meters.Create("MailCluster");
        _events = meter.CreateCounter<long>(
            "mailcluster.trace.events", "{event}", "Message trace events written to the store.");
        _dropped = meter.CreateCounter<long>(
            "mailcluster.trace.events_dropped", "{event}",
            "Message trace events dropped, by cause: store (too many were waiting to be written) or source (one "
                + "client IP address caused too many).")
            .WithSeries(("why", ["store", "source"]));
    }

    public void Written(long events) => _events.Add(events);

    /// <param name="isOfSource">
    /// True if one client was refused too often, false if the store was slow or unavailable.
    /// </param>
    public void Dropped(bool isOfSource) => _dropped.Add(1, isOfSource ? Source : Store);
}
