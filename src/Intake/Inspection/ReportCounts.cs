using MailCluster.Actors.Feedback;
using MailCluster.Actors.Jobs;
using MailCluster.Remote.Feedback;
using MailCluster.Storage.Stores.Outbound.Feedback;

namespace MailCluster.Intake.Inspection;

/// <summary>
/// Counts messages and TLS sessions for the reports that this host sends, and adds them to the store once a minute. A
/// node that stops loses the counts of that minute.
/// </summary>
internal sealed class ReportCounts(ReportCountStore store, TimeProvider time)
{
    /// <summary>Further distinct rows are not counted until these are stored.</summary>
    private const int UnsavedMax = 20_000;

    private const int BatchRows = 200;

    private readonly Lock _gate = new();
    private Dictionary<(OwedReport Report, string Facts), long> _unsaved = [];

    public static long DayOf(DateTimeOffset time) => time.ToUnixTimeSeconds() / TimeSpan.SecondsPerDay;

    public Job CreateJob() =>
        new("report-counts", JobScope.Node, TimeSpan.FromMinutes(1), (_, stop) => SaveAsync(stop));

    public void Add(string domain, TlsSession session) => Add(ReportKind.Tls, domain, session.Write());

    public void Add(ReportKind kind, string domain, string facts)
    {
        var key = (new OwedReport(DayOf(time.GetUtcNow()), kind, domain), facts);
        lock (_gate)
        {
            if (_unsaved.TryGetValue(key, out var count) || _unsaved.Count < UnsavedMax)
            {
                _unsaved[key] = count + 1;
            }
        }
    }

    /// <summary>Counts whose write fails are dropped, because a retry could count them twice.</summary>
    private async Task<JobStep> SaveAsync(CancellationToken cancellationToken)
    {
        Dictionary<(OwedReport Report, string Facts), long> counts;
        lock (_gate)
        {
            (counts, _unsaved) = (_unsaved, []);
        }

        var isFull = counts.Count > 0 && await store.IsFullAsync(cancellationToken);
        foreach (var batch in counts.Chunk(BatchRows))
        {
            await store.AddAsync(batch, isFull, cancellationToken);
        }

        return JobStep.Done;
    }
}
