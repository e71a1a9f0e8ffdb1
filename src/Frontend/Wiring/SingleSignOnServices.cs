using MailCluster.Admin.Access.Scim;
using MailCluster.Admin.Access.SingleSignOn;
using MailCluster.Admin.Domains.ClientDiscovery;
using MailCluster.Frontend.Options;
using MailCluster.Intake.Http;
using MailCluster.Intake.SingleSignOn;
using MailCluster.Storage.Stores.Access.SingleSignOn;

namespace MailCluster.Frontend.Wiring;

/// <summary>Registers logins through providers, and SCIM.</summary>
internal static class SingleSignOnServices
{
    public static void AddSingleSignOn(this IServiceCollection services, MailClusterOptions options)
    {
        services.AddSingleton(options.SingleSignOn with
        {
            DeniedNetworks = [.. options.SingleSignOn.DeniedNetworks, .. options.Webhooks.DeniedNetworks],
        });
        services.AddSingleton<ProviderUse>().AddSingleton<ProviderMetrics>().AddSingleton<ProviderClients>();
        services.AddSingleton<SubjectLinks>().AddSingleton<ProviderLogins>();
        services.AddSingleton(static node => ActivatorUtilities.CreateInstance<TokenLogins>(
            node, (Predicate<string>)node.GetRequiredService<PublicEndpoints>().IsProviders));

        // A node loads the token library only at its first login with a token.
        services.AddSingleton<Func<TokenLogins>>(static provider => provider.GetRequiredService<TokenLogins>);
        services.AddSingleton(
            WebArea.At("scim", ScimServer.Prefix, static node => ScimServer.Create(node).InvokeAsync));
    }
}
