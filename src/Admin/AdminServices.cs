using MailCluster.Admin.Access.Sessions;
using MailCluster.Admin.Access.Webmail;
using MailCluster.Admin.Filters.Sieve;
using MailCluster.Admin.Http;
using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Accounts.References;
using Microsoft.AspNetCore.OpenApi;

namespace MailCluster.Admin;

/// <summary>Registers the admin operations and their HTTP API.</summary>
internal static class AdminServices
{
    /// <summary>Creates the token file if it does not exist.</summary>
    public static void AddAdmin(this IServiceCollection services, string tokenFile)
    {
        services.AddSingleton<CallerDirectory>().AddSingleton<Authenticator>().AddSingleton<BearerTokens>();
        services.AddSingleton<AdministratorPasswords>();
        services.AddSingleton<WebSessionStore>().AddSingleton<WebSessionCheck>();
        services.AddSingleton<WebmailStore>().AddSingleton<WebmailSessions>().AddSingleton<WebmailOwners>();
        services.AddSingleton<NewPasswords>().AddSingleton<MemberDirectory>();
        services.AddSingleton<AuditLog>().AddSingleton<AdministratorStore>().AddSingleton<TokenStore>();
        foreach (var feature in AdminFeatures.All)
        {
            foreach (var service in feature.Services)
            {
                services.AddSingleton(service);
            }
        }

        services.AddSingleton<RuleRewriter>(ConsoleScripts.Readdress);
        services.AddSingleton(AdminToken.LoadOrMake(tokenFile));
        services.AddScoped<RequestCaller>();
        services.AddScoped(static provider => provider.GetRequiredService<RequestCaller>().Caller
            ?? throw new InvalidOperationException("The request has not been authenticated."));
        services.AddRoutingCore();
        services.AddProblemDetails(static problems => problems.CustomizeProblemDetails = AdminResults.AddCode)
            .AddExceptionHandler<FaultHandler>();
        services.Configure<RouteHandlerOptions>(routes => routes.ThrowOnBadRequest = true);
        services.ConfigureHttpJsonOptions(json => AdminJsonResolver.Configure(json.SerializerOptions));
        services.AddAdminDocument();
        services.PostConfigure<OpenApiOptions>("v1", static api => api.AddDocumentTransformer(new WriteBackDocument()));
    }
}
