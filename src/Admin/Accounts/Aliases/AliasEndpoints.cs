using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Accounts.Aliases;

/// <summary>The routes of <see cref="AliasOperations"/>.</summary>
internal static class AliasEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Aliases");
        api.MapGet("/domains/{domain}/aliases",
                (string domain, [AsParameters] PageRequest page, Caller caller, AliasOperations aliases,
                    CancellationToken cancel) => aliases.ListAsync(caller, domain, page, cancel).OkAsync())
            .Describe("listAliases", "Lists the aliases of a domain by name", 404);
        api.MapPost("/aliases",
                (AliasView alias, Caller caller, AliasOperations aliases, CancellationToken cancel) =>
                    aliases.AddAsync(caller, alias, cancel).CreatedAsync(added => ["aliases", added.Address]))
            .Describe("addAlias", "Adds an alias", 404, 409)
            .WithDescription(
                "Each target gets one copy of the mail. The alias *@domain is a catch-all for names that are not a "
                + "user or another alias. The target *@domain means the same name in that domain.");
        api.MapGet("/aliases/{address}",
                (string address, Caller caller, AliasOperations aliases, CancellationToken cancel) =>
                    aliases.FindAsync(caller, address, cancel).OkAsync())
            .Describe("getAlias", "Shows an alias", 404);
        api.MapDelete("/aliases/{address}",
                (string address, Caller caller, AliasOperations aliases, CancellationToken cancel) =>
                    aliases.RemoveAsync(caller, address, cancel).NoContentAsync())
            .Describe("removeAlias", "Removes an alias", 404);
    }
}
