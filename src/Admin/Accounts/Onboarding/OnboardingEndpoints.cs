using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Accounts.Onboarding;

/// <summary>The routes for new customers, first logins and changes to several users.</summary>
internal static class OnboardingEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        admin.Tagged("Tenants").MapPost("/customers",
                (NewCustomer customer, Caller caller, CustomerOperations customers, CancellationToken cancel) =>
                    customers.AddAsync(caller, customer, cancel).CreatedAsync(added => ["tenants", added.Name]))
            .Describe("addCustomer", "Adds a tenant with a domain and an administrator, all or nothing", 409);
        var api = admin.Tagged("Users");
        api.MapPost("/user-access",
                (AccessRequest request, Caller caller, AccessOperations access, CancellationToken cancel) =>
                    access.GrantAsync(caller, request, cancel).OkAsync())
            .Describe("grantAccess", "Makes invitation links or passwords for up to 200 users", 404, 409)
            .WithDescription(
                "They appear only in this response. A password replaces the present one at once; a link does when it "
                + "is used. Suspended users and users from a directory are skipped.");
        api.MapPost("/user-changes",
                (BulkRequest request, Caller caller, BulkOperations bulk, CancellationToken cancel) =>
                    bulk.RunAsync(caller, request, cancel).OkAsync())
            .Describe("changeUsers", "Applies one action to up to 200 users", 404)
            .WithDescription("The response names each user who was skipped, with the reason.");
    }
}
