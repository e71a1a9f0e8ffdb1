using System.ComponentModel;
using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Outbound.Feedback;

/// <summary>The routes of <see cref="FeedbackOperations"/>.</summary>
internal static class FeedbackEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Reports and complaints");
        api.MapGet("/domains/{domain}/reports",
                (string domain, [Description("The length of the period. Default: 30")] int? days, Caller caller,
                    FeedbackOperations feedback, CancellationToken cancel) =>
                    feedback.ShowReportsAsync(caller, domain, days, cancel).OkAsync())
            .Describe("getDomainReports", "Sums up the DMARC and TLS reports about a domain", 404);
        api.MapGet("/complaints",
                (string? tenant, [AsParameters] PageRequest page, Caller caller, FeedbackOperations feedback,
                    CancellationToken cancel) => feedback.ListComplaintsAsync(caller, tenant, page, cancel).OkAsync())
            .Describe("listComplaints", "Lists the users about whose mail recipients have complained", 404);
        api.MapDelete("/users/{address}/complaint-hold",
                (string address, Caller caller, FeedbackOperations feedback, CancellationToken cancel) =>
                    feedback.ReleaseAsync(caller, address, cancel).NoContentAsync())
            .Describe("releaseComplaintHold", "Lets a user send again after complaints", 404, 409)
            .WithDescription("Messages that are already held stay in the queue until they are released or removed.");
    }
}
