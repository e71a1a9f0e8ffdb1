using System.Diagnostics.Metrics;
using MailCluster.Actors;

namespace MailCluster.Remote.Dns;

/// <summary>The result of a host's TLSA lookup (RFC 7672).</summary>
internal enum DaneOutcome
{
    /// <summary>The host's certificate must match one of the records.</summary>
    Usable,

    /// <summary>No record is usable, so TLS is required but any certificate is accepted.</summary>
    Unusable,

    /// <summary>The lookup failed, so the host is skipped for now.</summary>
    Unavailable,
}

/// <summary>The result of checking a host against an MTA-STS policy (RFC 8461).</summary>
internal enum StsOutcome
{
    /// <summary>The policy is enforced and lists the host, so its certificate is verified.</summary>
    Enforced,

    /// <summary>The policy is enforced and does not list the host, so the host gets no mail.</summary>
    LeftOut,

    /// <summary>The policy is in testing mode and lists the host.</summary>
    TestPassed,

    /// <summary>The policy is in testing mode and does not list the host.</summary>
    TestFailed,
}

/// <summary>The result of downloading an MTA-STS policy.</summary>
internal enum StsFetch
{
    Fetched,

    /// <summary>There was no response, an invalid certificate, or any response but 200 with text/plain.</summary>
    Failed,

    /// <summary>The downloaded text is not a valid policy.</summary>
    Invalid,
}

public sealed class DnsMetrics
{
    private static readonly string[] Types = ["mx", "a", "aaaa", "txt", "ptr", "tlsa", "srv"];
    private static readonly string[] Outcomes = ["found", "no_records", "no_such_name", "unavailable"];
    private static readonly string[] DaneOutcomes = ["usable", "unusable", "unavailable"];
    private static readonly string[] StsOutcomes = ["enforced", "left_out", "test_passed", "test_failed"];
    private static readonly string[] Fetches = ["fetched", "failed", "invalid"];

    private readonly Counter<long> _lookups;
    private readonly Histogram<double> _duration;
    private readonly Counter<long> _dane;
    private readonly Counter<long> _sts;
    private readonly Counter<long> _fetches;

    public DnsMetrics(IMeterFactory meters)
    {
        var meter = meters.Create("MailCluster");
        _lookups = meter.CreateCounter<long>(
            "mailcluster.dns.lookups", "{lookup}",
            "DNS lookups, by record type and outcome. The outcome cached means that no query was sent.")
            .WithSeries(("type", Types), ("outcome", [.. Outcomes, "cached"]));
        _duration = meter.CreateHistogram<double>(
            "mailcluster.dns.duration", "s", "Duration of uncached DNS lookups, including retries.",
            advice: new InstrumentAdvice<double>
            {
                HistogramBucketBoundaries = [0.001, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30],
            });
        _dane = meter.CreateCounter<long>(
            "mailcluster.dns.dane", "{host}",
            "MX hosts that have TLSA records or whose TLSA lookup failed, by outcome.")
            .WithSeries(("outcome", DaneOutcomes));
        _sts = meter.CreateCounter<long>(
            "mailcluster.dns.mta_sts", "{host}", "MX hosts checked against an MTA-STS policy, by outcome.")
            .WithSeries(("outcome", StsOutcomes));
        _fetches = meter.CreateCounter<long>(
            "mailcluster.dns.mta_sts_fetches", "{fetch}", "MTA-STS policy downloads, by outcome.")
            .WithSeries(("outcome", Fetches));
    }

    /// <param name="type">One of "mx", "a", "aaaa", "txt", "ptr" and "tlsa".</param>
    internal void Cached(string type) => _lookups.Add(1, new("type", type), new("outcome", "cached"));

    internal void Asked(string type, DnsStatus status, TimeSpan duration)
    {
        _lookups.Add(1, new("type", type), new("outcome", Outcomes[(int)status]));
        _duration.Record(duration.TotalSeconds);
    }

    internal void Judged(DaneOutcome outcome) => _dane.Add(1, Tag(DaneOutcomes[(int)outcome]));

    internal void Judged(StsOutcome outcome) => _sts.Add(1, Tag(StsOutcomes[(int)outcome]));

    internal void Fetched(StsFetch outcome) => _fetches.Add(1, Tag(Fetches[(int)outcome]));

    private static KeyValuePair<string, object?> Tag(string outcome) => new("outcome", outcome);
}
