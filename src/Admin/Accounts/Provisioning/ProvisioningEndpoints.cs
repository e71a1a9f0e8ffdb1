using MailCluster.Admin.Access.AppPasswords;
using MailCluster.Admin.Accounts.Users;
using MailCluster.Admin.Domains.DnsRecords;
using MailCluster.Admin.Http;
using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Maintenance.Cluster;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Terms.Quotas;
using MailCluster.Frontend.Admin;
using Microsoft.AspNetCore.Http.HttpResults;

namespace MailCluster.Admin.Accounts.Provisioning;

/// <summary>The routes of <see cref="ProvisioningOperations"/>, and the GET routes of single items of a list.</summary>
internal static class ProvisioningEndpoints
{
    private const string Repeatable =
        "Answers 201 if it created the resource, and otherwise 200. A field that is omitted gets its default. "
        + "Repeating the request changes nothing.";

    public static void Map(RouteGroupBuilder admin)
    {
        admin.Tagged("Tenants").MapPut("/tenants/{name}",
                (string name, TenantDefinition wanted, Caller caller, ProvisioningOperations put,
                    CancellationToken cancel) => SendAsync(put.PutTenantAsync(caller, name, wanted, cancel)))
            .Describe("putTenant", "Adds a tenant, or replaces its settings", 404).WithDescription(Repeatable)
            .WritesBack(TenantWriteBack.Rule);
        admin.Tagged("Domains").MapPut("/domains/{domain}",
                (string domain, DomainDefinition wanted, Caller caller, ProvisioningOperations put,
                    CancellationToken cancel) => SendAsync(put.PutDomainAsync(caller, domain, wanted, cancel)))
            .Describe("putDomain", "Adds a domain unless its tenant has it", 404, 409).WithDescription(Repeatable)
            .WritesBack(Permission.ChangeTenant, "pending");
        admin.Tagged("Users").MapPut("/users/{address}",
                (string address, UserDefinition wanted, Caller caller, ProvisioningOperations put,
                    CancellationToken cancel) => SendAsync(put.PutUserAsync(caller, address, wanted, cancel)))
            .Describe("putUser", "Adds a user, or sets the password and the state", 404, 409)
            .WithDescription(Repeatable)
            .WritesBack(UserWriteBack.Rule);
        admin.Tagged("Aliases").MapPut("/aliases/{address}",
                (string address, AliasDefinition wanted, Caller caller, ProvisioningOperations put,
                    CancellationToken cancel) => SendAsync(put.PutAliasAsync(caller, address, wanted, cancel)))
            .Describe("putAlias", "Adds an alias, or replaces its targets", 404, 409).WithDescription(Repeatable)
            .WritesBack(Permission.ChangeTenant, "warnings");
        admin.Tagged("Access").MapPut("/administrators/{name}",
                (string name, AdministratorDefinition wanted, Caller caller, ProvisioningOperations put,
                    CancellationToken cancel) => SendAsync(put.PutAdministratorAsync(caller, name, wanted, cancel)))
            .Describe("putAdministrator", "Adds an administrator, or sets the password", 404, 409)
            .WithDescription(Repeatable)
            .WritesBack(Permission.ChangeTenant, "hasSecondFactor");
        MapQuota(admin, "/quotas/tenants/{name}", QuotaLevel.Tenant);
        MapQuota(admin, "/quotas/domains/{name}", QuotaLevel.Domain);
        MapQuota(admin, "/quotas/mailboxes/{name}", QuotaLevel.Mailbox);
        MapItems(admin);
    }

    private static void MapQuota(RouteGroupBuilder admin, string path, QuotaLevel level) =>
        admin.Tagged("Quotas").MapPut(path,
                (string name, NewLimits limits, Caller caller, ProvisioningOperations put, CancellationToken cancel) =>
                    put.PutQuotaAsync(caller, level, name, limits, cancel).OkAsync())
            .Describe(
                $"put{level}Quota", $"Sets all limits of a {QuotaOperations.NameOf(level)}; omitted ones are inherited",
                404)
            .WritesBack(QuotaWriteBack.RuleFor(level));

    private static void MapItems(RouteGroupBuilder admin)
    {
        admin.Tagged("Users").MapGet("/users/{address}/suspension",
                (string address, Caller caller, SuspensionOperations users, CancellationToken cancel) =>
                    users.FindAsync(caller, address, cancel).OkAsync())
            .Describe("getSuspension", "Shows who has suspended a user, apart from the tenant's state", 404);
        admin.Tagged("Users").MapGet("/users/{address}/app-passwords/{name}",
                (string address, string name, Caller caller, AppPasswordOperations passwords,
                    CancellationToken cancel) =>
                    ItemAsync(
                        passwords.ListAsync(caller, address, cancel), "app password", name, page => page.Items,
                        item => item.Name).OkAsync())
            .Describe("getAppPassword", "Shows an app password, without the password itself", 404);
        admin.Tagged("Domains").MapGet("/domains/{domain}/keys/{selector}",
                (string domain, string selector, Caller caller, DomainRecordOperations records,
                    CancellationToken cancel) => ItemAsync(
                    records.ListKeysAsync(caller, domain, cancel), "DKIM key", selector, list => list.Keys,
                    key => key.Selector).OkAsync())
            .Describe("getKey", "Shows a DKIM key, without its private part", 404);
        admin.Tagged("Access").MapGet("/tenants/{name}/second-factor",
                (string name, Caller caller, ProvisioningOperations tenants, CancellationToken cancel) =>
                    tenants.FindSecondFactorPolicyAsync(caller, name, cancel).OkAsync())
            .Describe("getSecondFactorPolicy", "Shows whether a tenant requires a second factor", 404);
        admin.Tagged("Cluster").MapGet("/cluster/nodes/{name}",
                (string name, Caller caller, ClusterOperations cluster, CancellationToken cancel) => ItemAsync(
                    cluster.ShowAsync(caller, cancel), "node", name, view => view.Nodes, node => node.Name).OkAsync())
            .Describe("getNode", "Shows a node of the cluster", 404);
    }

    private static async Task<Outcome<TItem>> ItemAsync<TList, TItem>(
        Task<Outcome<TList>> list, string what, string name, Func<TList, IEnumerable<TItem>> items,
        Func<TItem, string> nameOf)
        where TList : class
        where TItem : class
    {
        var listed = await list;
        return listed.IsRefused ? listed.Refusal
            : items(listed.Value).FirstOrDefault(item => nameOf(item).Equals(name, StringComparison.OrdinalIgnoreCase))
                is { } found ? found : Refusal.NotFound(what, name);
    }

    /// <summary>A response without Location refers to the URL of the request (RFC 9110 §15.3.2).</summary>
    internal static async Task<Results<Ok<T>, Created<T>, ProblemHttpResult>> SendAsync<T>(
        Task<Outcome<Provisioned<T>>> operation)
    {
        var outcome = await operation;
        return outcome.IsRefused ? outcome.Refusal.ToProblem()
            : outcome.Value.IsNew ? TypedResults.Created((string?)null, outcome.Value.View)
            : TypedResults.Ok(outcome.Value.View);
    }
}
