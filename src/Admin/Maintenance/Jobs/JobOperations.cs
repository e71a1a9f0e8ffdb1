using System.Text.Json;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Maintenance.Jobs;

/// <summary>Shows the background jobs of all nodes.</summary>
internal sealed class JobOperations(NodeQuestions nodes)
{
    private const string ClusterScope = "cluster";

    public async Task<Outcome<JobsView>> ListAsync(Caller caller, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ReadHost) is { } denied)
        {
            return denied;
        }

        return Merge(await nodes.AskAsync(JobAnswerer.Kind, "", cancellationToken));
    }

    /// <summary>A job of the cluster gets one row, and any other job gets one for each node.</summary>
    public static JobsView Merge(NodeAnswers answers)
    {
        List<(string RowNode, JobView Job)> reports = [];
        foreach (var answer in answers.Answers)
        {
            foreach (var job in JsonSerializer.Deserialize(answer.Text, JobJson.Default.JobsView)!.Items)
            {
                var isOfCluster = job.Scope == ClusterScope;
                var isIdle = job.State is "scheduled" or "paused" or "standby";
                var isElsewhere = isOfCluster && isIdle;
                var rowNode = isOfCluster ? "" : answer.Node;
                reports.Add((rowNode, job with { Node = isElsewhere ? null : answer.Node }));
            }
        }

        var rows = reports
            .GroupBy(static report => (report.Job.Name, report.RowNode), static report => report.Job)
            .OrderBy(static views => views.Key.Name)
            .Select(ChooseReport);
        return new([.. rows], answers.Silent);
    }

    /// <summary>Prefers a report that names its node, and then the one with the latest success.</summary>
    private static JobView ChooseReport(IEnumerable<JobView> views) =>
        views.MaxBy(static view => (view.Node is not null, view.LastSuccess))!;
}
