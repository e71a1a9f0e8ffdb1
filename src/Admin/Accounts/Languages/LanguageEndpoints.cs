using MailCluster.Admin.Http;
using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Accounts.Languages;

/// <summary>The routes of <see cref="LanguageOperations"/>.</summary>
internal static class LanguageEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var users = admin.Tagged("Users");
        users.MapGet("/users/{address}/language",
                (string address, Caller caller, LanguageOperations languages, CancellationToken cancel) =>
                    languages.FindUserAsync(caller, address, cancel).OkAsync())
            .Describe("getUserLanguage", "Shows the language of a user's pages and system mail", 404);
        users.MapPut("/users/{address}/language",
                (string address, NewLanguage wanted, Caller caller, LanguageOperations languages,
                    CancellationToken cancel) =>
                    languages.SetUserAsync(caller, address, wanted.Language, cancel).NoContentAsync())
            .Describe("setUserLanguage", "Sets the language of a user's pages and system mail", 404)
            .WritesBack(Permission.ChangeMailbox, "inEffect", "available");

        var tenants = admin.Tagged("Tenants");
        tenants.MapGet("/tenants/{name}/language",
                (string name, Caller caller, LanguageOperations languages, CancellationToken cancel) =>
                    languages.FindTenantAsync(caller, name, cancel).OkAsync())
            .Describe("getTenantLanguage", "Shows the default language of a tenant's users", 404);
        tenants.MapPut("/tenants/{name}/language",
                (string name, NewLanguage wanted, Caller caller, LanguageOperations languages,
                    CancellationToken cancel) =>
                    languages.SetTenantAsync(caller, name, wanted.Language, cancel).NoContentAsync())
            .Describe("setTenantLanguage", "Sets the default language of a tenant's users", 404)
            .WritesBack(Permission.ChangeTenant, "inEffect", "available");
    }
}
