using MailCluster.Admin.Accounts.Provisioning;
using MailCluster.Admin.Http;
using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Terms.Plans;

/// <summary>The routes of <see cref="PlanOperations"/>.</summary>
internal static class PlanEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Tenants");
        api.MapGet("/plans",
                ([AsParameters] PageRequest page, Caller caller, PlanOperations plans, CancellationToken cancel) =>
                    plans.ListAsync(caller, page, cancel).OkAsync())
            .Describe("listPlans", "Lists the plans by name");
        api.MapGet("/plans/{name}",
                (string name, Caller caller, PlanOperations plans, CancellationToken cancel) =>
                    plans.FindAsync(caller, name, cancel).OkAsync())
            .Describe("getPlan", "Shows a plan", 404);
        api.MapPut("/plans/{name}",
                (string name, PlanDefinition wanted, Caller caller, PlanOperations plans, CancellationToken cancel) =>
                    ProvisioningEndpoints.SendAsync(plans.ReplaceAsync(caller, name, wanted, cancel)))
            .Describe("putPlan", "Adds a plan, or replaces all its values", 409)
            .WithDescription("The values apply at once to all who have the plan. Warnings name what exceeds them.")
            .WritesBack(Permission.ChangeHost, "tenants", "users");
        api.MapPatch("/plans/{name}",
                (string name, PlanDefinition change, Caller caller, PlanOperations plans, CancellationToken cancel) =>
                    plans.ChangeAsync(caller, name, change, cancel).NoContentAsync())
            .Describe("changePlan", "Changes a plan; omitted fields are unchanged", 404, 409);
        api.MapDelete("/plans/{name}",
                (string name, Caller caller, PlanOperations plans, CancellationToken cancel) =>
                    plans.RemoveAsync(caller, name, cancel).NoContentAsync())
            .Describe("removePlan", "Removes a plan that no tenant or user has", 404, 409);

        var users = admin.Tagged("Users");
        users.MapGet("/users/{address}/plan",
                (string address, Caller caller, PlanOperations plans, CancellationToken cancel) =>
                    plans.FindOfUserAsync(caller, address, cancel).OkAsync())
            .Describe("getUserPlan", "Shows a user's own plan", 404);
        users.MapPut("/users/{address}/plan",
                (string address, UserPlan wanted, Caller caller, PlanOperations plans, CancellationToken cancel) =>
                    plans.AssignAsync(caller, address, wanted.Plan, cancel).NoContentAsync())
            .Describe("setUserPlan", "Gives a user a plan, or takes it away", 404, 409);
    }
}
