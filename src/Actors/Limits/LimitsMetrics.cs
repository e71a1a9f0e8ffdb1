using System.Diagnostics.Metrics;

namespace MailCluster.Actors.Limits;

public sealed class LimitsMetrics
{
    private static readonly KeyValuePair<string, object?> Admissions = new("kind", "admission");
    private static readonly KeyValuePair<string, object?> Messages = new("kind", "message");

    private static readonly KeyValuePair<string, object?> Sent = new("direction", "sent");
    private static readonly KeyValuePair<string, object?> Received = new("direction", "received");
    private static readonly KeyValuePair<string, object?> Whole = new("result", "whole");
    private static readonly KeyValuePair<string, object?> Partial = new("result", "partial");

    private readonly Meter _meter;
    private readonly Counter<long> _asks;
    private readonly Counter<long> _cached;
    private readonly Counter<long> _logons;
    private readonly Histogram<double> _duration;
    private readonly Histogram<double> _gathering;
    private readonly Counter<long> _reports;
    private readonly Counter<long> _unasked;

    public LimitsMetrics(IMeterFactory meters)
    {
        _meter = meters.Create("MailCluster");
        _asks = _meter.CreateCounter<long>(
            "mailcluster.limits.asks", "{ask}",
            "Checks of connection and message rate limits, by kind (admission, message) and verdict.")
            .WithSeries(("kind", ["admission"]), ("verdict", ["admitted", "admitted_owing", "too_many", "unreachable"]))
            .WithSeries(("kind", ["message"]), ("verdict", ["taken", "exceeded", "unreachable"]));
        _cached = _meter.CreateCounter<long>(
            "mailcluster.limits.cached_refusals", "{connection}",
            "Connections refused from the cache because their client address was refused within the last second.");
        _logons = _meter.CreateCounter<long>(
            "mailcluster.limits.logons", "{logon}",
            "Login attempts, by how earlier failures affected them: free (no delay), held (delayed) or refused.")
            .WithSeries(("verdict", ["free", "held", "refused"]));
        _unasked = _meter.CreateCounter<long>(
            "mailcluster.limits.admitted_unasked", "{connection}",
            "Connections admitted although their limit could not be checked (WhenLimitHomeUnreachable).");
        _reports = _meter.CreateCounter<long>(
            "mailcluster.limits.reports", "{frame}",
            "Frames in which nodes report their open connections to shard owners, by direction (sent, received).")
            .WithSeries(("direction", ["sent", "received"]));
        _gathering = _meter.CreateHistogram<double>(
            "mailcluster.limits.gathering.duration", "s",
            "Time that a new shard owner waited for other nodes' connection counts, by whether all were received "
            + "(whole, partial).",
            advice: new InstrumentAdvice<double>
            {
                HistogramBucketBoundaries = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1],
            })
            .WithSeries(("result", ["whole", "partial"]));
        _duration = _meter.CreateHistogram<double>(
            "mailcluster.limits.admission.duration", "s",
            "Time taken to check a new connection against its connection limit.",
            advice: new InstrumentAdvice<double>
            {
                HistogramBucketBoundaries =
                [
                    0.00001, 0.000025, 0.00005, 0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1,
                    0.25, 0.5, 1,
                ],
            });
    }

    public void Admitted(Admission verdict, TimeSpan duration)
    {
        _asks.Add(1, Admissions, new("verdict", verdict switch
        {
            Admission.Admitted => "admitted",
            Admission.AdmittedOwing => "admitted_owing",
            Admission.TooMany => "too_many",
            _ => "unreachable",
        }));
        _duration.Record(duration.TotalSeconds);
    }

    public void Counted(RateVerdict verdict) => _asks.Add(1, Messages, new("verdict", verdict switch
    {
        RateVerdict.Taken => "taken",
        RateVerdict.Exceeded => "exceeded",
        _ => "unreachable",
    }));

    public void RefusedFromCache() => _cached.Add(1);

    public void AdmittedUnasked() => _unasked.Add(1);

    internal void ReportSent() => _reports.Add(1, Sent);

    internal void ReportReceived() => _reports.Add(1, Received);

    internal void Gathered(TimeSpan duration, bool isWhole) =>
        _gathering.Record(duration.TotalSeconds, isWhole ? Whole : Partial);

    public void Judged(LogonVerdict verdict)
    {
        var name = verdict switch
        {
            { IsRefused: true } => "refused",
            { Delay.Ticks: > 0 } => "held",
            _ => "free",
        };
        _logons.Add(1, new KeyValuePair<string, object?>("verdict", name));
    }

    public void Observe(Func<int> homes, Func<int> permits, Func<int> debts, Func<int> failing)
    {
        _meter.CreateObservableGauge(
            "mailcluster.limits.homes", homes, "{home}",
            "Client addresses, users and listeners that have counted connections or recent messages.");
        _meter.CreateObservableGauge(
            "mailcluster.limits.permits", permits, "{permit}",
            "Connections of this node that count against a connection limit.");
        _meter.CreateObservableGauge(
            "mailcluster.limits.debts", debts, "{source}",
            "Client addresses whose next connection is delayed by the tarpit (requirement OXSMTP-EV-19).");
        _meter.CreateObservableGauge(
            "mailcluster.limits.failing", failing, "{name}",
            "Client addresses and login names with recent failed logins.");
    }

    /// <summary>Registers the gauges that only a node in a cluster has.</summary>
    public void Observe(Func<int> known, Func<int> silent)
    {
        _meter.CreateObservableGauge(
            "mailcluster.limits.permits.known", known, "{permit}",
            "Connections at other nodes that count against limits in this node's shards.");
        _meter.CreateObservableGauge(
            "mailcluster.limits.permits.silent", silent, "{permit}",
            "Connections at other nodes that still count against a limit, although those nodes have not yet confirmed "
            + "them in a report.");
    }
}
