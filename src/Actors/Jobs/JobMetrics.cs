using System.Diagnostics.Metrics;

namespace MailCluster.Actors.Jobs;

internal static class JobMetrics
{
    public static void Observe(IMeterFactory meters, JobRunner runner)
    {
        var meter = meters.Create("MailCluster");
        meter.CreateObservableGauge(
            "mailcluster.job.last_success", () => Measure(static job => job.LastSuccess?.ToUnixTimeSeconds() ?? 0), "s",
            "When each background job last finished a batch, in seconds since the Unix epoch, by name; 0 if never. "
            + "For a job that runs once per cluster, take the maximum of all nodes.");
        meter.CreateObservableGauge(
            "mailcluster.job.overdue", () => Measure(static job => job.IsOverdue ? 1 : 0), "{job}",
            "1 if this node should run the background job and its last success is older than its interval plus 30 "
            + "minutes, by name. A paused job is never overdue.");
        meter.CreateObservableCounter(
            "mailcluster.job.failures", () => Measure(static job => job.Failures), "{batch}",
            "Failed batches of background jobs, by name.");

        // Prometheus reserves the label "job" for the scrape target.
        IEnumerable<Measurement<long>> Measure(Func<JobStatus, long> value) => runner.Statuses.Select(status =>
            new Measurement<long>(value(status), new KeyValuePair<string, object?>("name", status.Job.Name)));
    }
}
