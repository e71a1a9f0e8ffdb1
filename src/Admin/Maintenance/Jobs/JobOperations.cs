using System.Text.Json;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Maintenance.Jobs;

/// <summary>Shows the background jobs of all nodes.</summary>
internal sealed class JobOperations(NodeQuestions nodes)
{
    public async Task<Outcome<JobsView>> ListAsync(Caller caller, CancellationToken cancellationToken) =>
        caller.Require(Permission.ReadHost) is { } denied ? denied
        : Merge(await nodes.AskAsync(JobAnswerer.Kind, "", cancellationToken));

    /// <summary>A job of the cluster gets one row, and any other job gets one for each node.</summary>
    public static JobsView Merge(NodeAnswers answers) => new(
        [
            .. from answer in answers.Answers
               from job in JsonSerializer.Deserialize(answer.Text, JobJson.Default.JobsView)!.Items
               let isElsewhere = job is { Scope: "cluster", State: "scheduled" or "paused" or "standby" }
               group job with { Node = isElsewhere ? null : answer.Node }
                   by (job.Name, Node: job.Scope == "cluster" ? "" : answer.Node) into views
               orderby views.Key.Name
               select views.MaxBy(static view => (view.Node is not null, view.LastSuccess))!,
        ],
        answers.Silent);
}
