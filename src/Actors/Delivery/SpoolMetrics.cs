using System.Diagnostics.Metrics;

namespace MailCluster.Actors.Delivery;

/// <summary>The result of an attempt to deliver a spooled message to its mailbox.</summary>
internal enum SpoolVerdict
{
    Delivered,
    Deferred,
    Parked,
}

public sealed class SpoolMetrics
{
    private static readonly KeyValuePair<string, object?>[] Verdicts =
    [
        new("verdict", "delivered"), new("verdict", "deferred"), new("verdict", "parked"),
    ];

    private static readonly KeyValuePair<string, object?>[] Ends =
    [
        new("end", "delivered"), new("end", "delay"), new("end", "hurried"), new("end", "not_waited"),
    ];

    private readonly Meter _meter;
    private readonly Counter<long> _attempts;
    private readonly Counter<long> _early;
    private readonly Counter<long> _notified;
    private readonly Histogram<double> _waits;
    private long _oldest;

    public SpoolMetrics(IMeterFactory meters)
    {
        _meter = meters.Create("MailCluster");
        _attempts = _meter.CreateCounter<long>(
            "mailcluster.spool.attempts", "{attempt}", "Attempts to deliver from the spool, by verdict.")
            .WithSeries(("verdict", ["delivered", "deferred", "parked"]));
        _early = _meter.CreateCounter<long>(
            "mailcluster.spool.acknowledged_early", "{message}",
            "Messages that were safely spooled and acknowledged before they reached all their mailboxes.");
        _notified = _meter.CreateCounter<long>(
            "mailcluster.spool.handed_over", "{row}",
            "Message copies that were spooled for another node to deliver, because that node owns the mailbox.");
        _waits = _meter.CreateHistogram<double>(
            "mailcluster.spool.acknowledgement.wait", "s",
            "Time from receiving a spooled message to acknowledging it, by the reason why the wait ended.",
            advice: new InstrumentAdvice<double>
            {
                HistogramBucketBoundaries = [0.25, 0.5, 1, 2.5, 5, 10, 15, 20, 25, 30, 45, 60],
            })
            .WithSeries(("end", ["delivered", "delay", "hurried", "not_waited"]));
    }

    /// <summary>When the oldest waiting row was queued, as of the last sweep. Null if there is none.</summary>
    internal DateTimeOffset? Oldest
    {
        get => Volatile.Read(ref _oldest) is var ticks and not 0 ? new(ticks, TimeSpan.Zero) : null;
        set => Volatile.Write(ref _oldest, value?.UtcTicks ?? 0);
    }

    internal void Observe(Func<long> length, Func<int> waiters, TimeProvider time)
    {
        _meter.CreateObservableGauge(
            "mailcluster.spool.length", length, "{message}",
            "Spooled message copies that are not in their mailbox yet, including those that are no longer retried.");
        _meter.CreateObservableGauge(
            "mailcluster.spool.waiters", waiters, "{session}", "Sessions that wait for a delivery from the spool.");
        _meter.CreateObservableGauge(
            "mailcluster.spool.oldest.age", () => Oldest is { } oldest ? (time.GetUtcNow() - oldest).TotalSeconds : 0,
            "s", "Age of the oldest message waiting in the spool at the last scan, or 0 if there is none.");
    }

    internal void Notified(int rows) => _notified.Add(rows);

    internal void Attempted(SpoolVerdict verdict) => _attempts.Add(1, Verdicts[(int)verdict]);

    internal void Acknowledged(AcknowledgementEnd end, TimeSpan wait)
    {
        _waits.Record(wait.TotalSeconds, Ends[(int)end]);
        if (end != AcknowledgementEnd.Delivered)
        {
            _early.Add(1);
        }
    }
}
