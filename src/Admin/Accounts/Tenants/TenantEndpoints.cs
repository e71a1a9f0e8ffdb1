using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Accounts.Tenants;

/// <summary>The routes of <see cref="TenantOperations"/>.</summary>
internal static class TenantEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Tenants");
        api.MapGet("/tenants",
                ([AsParameters] PageRequest page, Caller caller, TenantOperations tenants, CancellationToken cancel) =>
                    tenants.ListAsync(caller, page, cancel).OkAsync())
            .Describe("listTenants", "Lists the tenants by name");
        api.MapPost("/tenants",
                (NewTenant tenant, Caller caller, TenantOperations tenants, CancellationToken cancel) =>
                    tenants.AddAsync(caller, tenant, cancel).CreatedAsync(added => ["tenants", added.Name]))
            .Describe("addTenant", "Adds a tenant", 409)
            .WithDescription("Adding a domain also creates its tenant if that does not exist.");
        api.MapGet("/tenants/{name}",
                (string name, Caller caller, TenantOperations tenants, CancellationToken cancel) =>
                    tenants.FindAsync(caller, name, cancel).OkAsync())
            .Describe("getTenant", "Shows a tenant", 404);
        api.MapPatch("/tenants/{name}",
                (string name, TenantChange change, Caller caller, TenantOperations tenants, CancellationToken cancel) =>
                    tenants.ChangeAsync(caller, name, change, cancel).NoContentAsync())
            .Describe("changeTenant", "Suspends a tenant or changes its settings; omitted fields are unchanged", 404);
        api.MapDelete("/tenants/{name}",
                (string name, Caller caller, TenantOperations tenants, CancellationToken cancel) =>
                    tenants.RemoveAsync(caller, name, cancel).NoContentAsync())
            .Describe("removeTenant", "Removes a tenant", 404, 409)
            .WithDescription("Refused while the tenant has domains.");
    }
}
