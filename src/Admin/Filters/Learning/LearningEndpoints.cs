using MailCluster.Admin.Filters.JunkControl;
using MailCluster.Admin.Http;
using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Filters.Learning;

/// <summary>The routes of <see cref="LearningOperations"/>.</summary>
internal static class LearningEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged(JunkControlEndpoints.Tag);
        api.MapGet("/junk-control/learning",
                (Caller caller, LearningOperations learning, CancellationToken cancel) =>
                    learning.ShowAsync(caller, cancel).OkAsync())
            .Describe("getJunkLearning", "Shows what the junk filters have learned");
        api.MapGet("/tenants/{name}/junk-learning",
                (string name, Caller caller, LearningOperations learning, CancellationToken cancel) =>
                    learning.FindAsync(caller, name, cancel).OkAsync())
            .Describe("getTenantJunkLearning", "Shows whether a tenant takes part in junk learning", 404);
        api.MapPut("/tenants/{name}/junk-learning",
                (string name, LearningSetting body, Caller caller, LearningOperations learning,
                    CancellationToken cancel) => learning.SetAsync(caller, name, body.Enabled, cancel).NoContentAsync())
            .Describe("setTenantJunkLearning", "Opts a tenant into or out of junk learning", 404)
            .WithDescription("Opting out deletes the lessons of the tenant's users.")
            .WritesBack(Permission.ChangeTenant, "rescues");
    }
}
