using System.Diagnostics.Metrics;
using MailCluster.Actors;
using MailCluster.Actors.Storage;
using MailCluster.Remote.SenderChecks;

namespace MailCluster.Remote.Origin;

public sealed class OriginMetrics
{
    private static readonly string[] Methods = [.. Enum.GetValues<OriginMethod>().Select(ResultsField.NameOf)];
    private static readonly string[] Results = [.. Enum.GetValues<OriginResult>().Select(ResultsField.NameOf)];

    private static readonly string[] Actions =
        [.. Enum.GetNames<DmarcAction>().Select(static name => name.ToLowerInvariant())];

    private readonly Counter<long> _verdicts;
    private readonly Counter<long> _overrides;
    private readonly Counter<long> _actions;
    private readonly Histogram<double> _duration;

    public OriginMetrics(IMeterFactory meters)
    {
        var meter = meters.Create("MailCluster");
        _verdicts = meter.CreateCounter<long>(
            "mailcluster.origin.verdicts", "{verdict}",
            "Sender authentication results, by method and result. Each DKIM signature counts separately.")
            .WithSeries(("method", Methods), ("result", Results));
        _overrides = meter.CreateCounter<long>(
            "mailcluster.origin.overrides", "{message}",
            "DMARC failures that were overridden because a trusted ARC sealer recorded a pass.");
        _actions = meter.CreateCounter<long>(
            "mailcluster.origin.actions", "{message}",
            "Messages that failed a DMARC policy of quarantine or reject, by the action taken: none, junk or refuse.")
            .WithSeries(("action", Actions));
        _duration = meter.CreateHistogram<double>(
            "mailcluster.origin.duration", "s", "Time to authenticate a message's sender, including DNS.",
            advice: new InstrumentAdvice<double>
            {
                HistogramBucketBoundaries = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 10, 30],
            });
    }

    /// <summary>Counts the action taken on a message that failed a DMARC policy of quarantine or reject.</summary>
    public void Acted(DmarcAction action) =>
        _actions.Add(1, new KeyValuePair<string, object?>("action", Actions[(int)action]));

    internal void Checked(OriginReport report, TimeSpan duration)
    {
        foreach (var verdict in report.Verdicts)
        {
            _verdicts.Add(
                1, new("method", Methods[(int)verdict.Method]), new("result", Results[(int)verdict.Code]));
        }

        _overrides.Add(report.IsOverridden ? 1 : 0);
        _duration.Record(duration.TotalSeconds);
    }
}
