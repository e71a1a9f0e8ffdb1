using System.Text.Json;
using MailCluster.Actors.Jobs;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Maintenance.Jobs;

/// <summary>Reports the state of this node's jobs.</summary>
internal sealed class JobAnswerer(JobRunner runner) : INodeAnswerer
{
    public const string Kind = "jobs";

    public string Answer(string argument) =>
        JsonSerializer.Serialize(new JobsView([.. runner.Statuses.Select(View)], []), JobJson.Default.JobsView);

    private static JobView View(JobStatus status) => new(
        status.Job.Name, status.Job.Scope.ToString().ToLowerInvariant(), null,
        status.State.ToString().ToLowerInvariant(), status.Job.Interval.TotalSeconds, status.LastSuccess,
        status.IsOverdue, status.Error);
}
