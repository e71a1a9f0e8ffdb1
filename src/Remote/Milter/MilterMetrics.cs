using System.Diagnostics.Metrics;
using MailCluster.Actors;

namespace MailCluster.Remote.Milter;

/// <summary>Metrics for the verdicts, durations and failures of milters.</summary>
public sealed class MilterMetrics
{
    private static readonly KeyValuePair<string, object?> Passed = new("verdict", "passed");
    private static readonly KeyValuePair<string, object?> Junk = new("verdict", "junk");
    private static readonly KeyValuePair<string, object?> Refused = new("verdict", "refused");
    private static readonly KeyValuePair<string, object?> Deferred = new("verdict", "deferred");
    private static readonly KeyValuePair<string, object?> Discarded = new("verdict", "discarded");
    private static readonly KeyValuePair<string, object?> TooBig = new("verdict", "too_big");
    private static readonly KeyValuePair<string, object?> Failed = new("verdict", "failed");

    private static readonly KeyValuePair<string, object?>[] Faults =
        [new("reason", "away"), new("reason", "slow"), new("reason", "protocol")];

    private readonly Counter<long> _messages;
    private readonly Counter<long> _failures;
    private readonly Counter<long> _addresses;
    private readonly Histogram<double> _duration;

    public MilterMetrics(IMeterFactory meters)
    {
        ArgumentNullException.ThrowIfNull(meters);
        var meter = meters.Create("MailCluster");
        _messages = meter.CreateCounter<long>(
            "mailcluster.milter.messages", "{message}",
            "Messages handled by milters, by verdict. A message counts once for each milter.")
            .WithSeries(("verdict", ["passed", "junk", "refused", "deferred", "discarded", "too_big", "failed"]));
        _failures = meter.CreateCounter<long>(
            "mailcluster.milter.failures", "{message}",
            "Messages for which a milter failed, by reason. The WhenUnavailable setting decides what happens to them.")
            .WithSeries(("reason", ["away", "slow", "protocol"]));
        _addresses = meter.CreateCounter<long>(
            "mailcluster.milter.addresses.refused", "{address}",
            "Requests by a milter to add a recipient or change the sender that were ignored because the address was "
            + "not acceptable.");
        _duration = meter.CreateHistogram<double>(
            "mailcluster.milter.duration", "s", "Time that a milter took to return a verdict or fail.",
            advice: new InstrumentAdvice<double>
            {
                HistogramBucketBoundaries = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60],
            });
    }

    public void Ended(MilterVerdict verdict, TimeSpan duration)
    {
        _messages.Add(1, verdict switch
        {
            MilterVerdict.Pass pass => pass.IsQuarantined ? Junk : Passed,
            MilterVerdict.Refuse refuse => refuse.Reply.Code < 500 ? Deferred : Refused,
            MilterVerdict.Discard => Discarded,
            _ => Failed,
        });
        _duration.Record(duration.TotalSeconds);
        if (verdict is MilterVerdict.Failed failed)
        {
            _failures.Add(1, Faults[(int)failed.Fault]);
        }
    }

    /// <summary>Counts a recipient or sender change that was ignored. The message is still processed.</summary>
    public void AddressRefused() => _addresses.Add(1);

    /// <summary>Counts a message that was too large to be passed to the milter.</summary>
    public void WasTooBig() => _messages.Add(1, TooBig);
}
