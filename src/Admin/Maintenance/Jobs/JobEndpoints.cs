using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Maintenance.Jobs;

/// <summary>The route of <see cref="JobOperations"/>.</summary>
internal static class JobEndpoints
{
    public static void Map(RouteGroupBuilder admin) => admin.Tagged("Cluster").MapGet("/jobs",
            (Caller caller, JobOperations jobs, CancellationToken cancel) => jobs.ListAsync(caller, cancel).OkAsync())
        .Describe("listJobs", "Lists the background jobs of all nodes, with their last success");
}
