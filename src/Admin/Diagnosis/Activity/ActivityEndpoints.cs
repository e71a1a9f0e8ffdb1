using System.ComponentModel;
using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Diagnosis.Activity;

/// <summary>The routes of <see cref="ActivityOperations"/>.</summary>
internal static class ActivityEndpoints
{
    private const string Hours = "The number of hours, 1 to 168. Default: 24";

    public static void Map(RouteGroupBuilder admin)
    {
        admin.Tagged("Trace").MapGet("/activity",
            ([Description(Hours)] int? hours, Caller caller, ActivityOperations activity, CancellationToken cancel) =>
                activity.ShowAsync(caller, hours, cancel).OkAsync())
            .Describe("getActivity", "Counts mail, refusals and connections of all nodes by the hour")
            .WithDescription(
                "The last minute of other nodes is missing. Each node keeps its 25 most frequent reasons and "
                + "addresses of each hour, so the counts of rare ones are too low.");

        admin.Tagged("Users").MapGet("/users/{address}/logins",
            (string address, Caller caller, ActivityOperations activity, CancellationToken cancel) =>
                activity.ListLoginsAsync(caller, address, cancel).OkAsync())
            .Describe("listLogins", "Lists a user's last login with each protocol from each address", 404);
    }
}
