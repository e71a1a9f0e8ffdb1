using System.Diagnostics.Metrics;
using MailCluster.Actors;
using MailCluster.Actors.Jobs;
using MailCluster.Admin.Domains.Certificates;
using MailCluster.Frontend.Observability;
using MailCluster.Storage.Stores.Domains.Certificates;

namespace MailCluster.Frontend.Certificates;

internal enum OrderOutcome
{
    Placed,
    Issued,
    Rejected,
    RateLimited,
    Unavailable,
    Failed,
}

internal sealed class AcmeMetrics
{
    private const int StuckSeriesMax = 100;
    private const int PageRows = 1000;

    private static readonly string[] Outcomes =
        ["placed", "issued", "rejected", "rate_limited", "unavailable", "failed"];

    private static readonly TimeSpan PagePause = TimeSpan.FromSeconds(10);

    private readonly Counter<long> _orders;
    private (CertificateId? After, Dictionary<string, long> Counts, List<Measurement<long>> Stuck)? _unfinished;
    private volatile Measurement<long>[] _names = [];
    private volatile Measurement<long>[] _stuck = [];

    public AcmeMetrics(IMeterFactory meters)
    {
        var meter = meters.Create(PrometheusExporter.MeterName);
        _orders = meter.CreateCounter<long>(
            "mailcluster.acme.orders", "{order}",
            "Results of this node's work on certificate orders, by outcome. The outcome rejected counts names that the "
            + "CA could not validate, and unavailable means that the CA could not be reached.")
            .WithSeries(("outcome", Outcomes));
        _ = meter.CreateObservableGauge(
            "mailcluster.acme.names", () => _names, "{name}",
            "Names that can get a certificate by ACME, by state. Every node reports the whole cluster.");
        _ = meter.CreateObservableGauge(
            "mailcluster.acme.stuck", () => _stuck, "{name}",
            "1 for each name in the state failed, expiring or expired, for at most 100 names.");
    }

    public void Count(OrderOutcome outcome) =>
        _orders.Add(1, new KeyValuePair<string, object?>("outcome", Outcomes[(int)outcome]));

    /// <summary>Reads the state of one page of names. The metrics change after the last page.</summary>
    public async Task<JobStep> CountNamesAsync(
        CertificateStore store, AcmeAccountStore accounts, TimeProvider time, CancellationToken cancellationToken)
    {
        var states = new CertificateStates(await accounts.FindAsync(cancellationToken), time.GetUtcNow());
        var (after, counts, stuck) =
            _unfinished ?? (null, CertificateStates.All.ToDictionary(static state => state, static _ => 0L), []);
        var page = await store.ListAsync(default, after, PageRows, cancellationToken);
        foreach (var name in page.SelectMany(states.Of))
        {
            counts[name.State]++;
            if (CertificateStates.IsStuck(name.State) && stuck.Count < StuckSeriesMax)
            {
                stuck.Add(new(1, new("name", name.Name), new("state", name.State)));
            }
        }

        if (page.Length == PageRows)
        {
            _unfinished = (page[^1].Id, counts, stuck);
            return JobStep.More(page[^1].Id.Subject, PagePause);
        }

        _unfinished = null;
        _names = [.. counts.Select(static count => new Measurement<long>(
            count.Value, new KeyValuePair<string, object?>("state", count.Key)))];
        _stuck = [.. stuck];
        return JobStep.Done;
    }
}
