using MailCluster.Admin.Access.Sessions;
using MailCluster.Admin.Accounts.Renames;
using MailCluster.Admin.Maintenance.Reload;
using MailCluster.Admin.Maintenance.Restores;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Edge;
using MailCluster.Frontend.Edge.Sessions;
using MailCluster.Frontend.Options;
using MailCluster.Frontend.Reload;

namespace MailCluster.Frontend.Wiring;

/// <summary>Gives the admin operations what they need from the node's configuration and from its listeners.</summary>
internal static class ManagementServices
{
    public static void AddManagement(this IServiceCollection services, MailClusterOptions options)
    {
        services.AddSingleton(provider => new NodeQuestions(options.Node.Name, provider));
        services.AddKeyedSingleton<INodeAnswerer, OpenSessions>(SessionQuestion.Kind);
        services.AddSingleton<SessionRebalancer>().AddJobs<SessionRebalancer>(static sessions => sessions.CreateJobs());
        if (options.Store.Kind == StoreKind.PostgreSql)
        {
            services.AddSingleton<NodeReporter>()
                .AddJobs<NodeReporter>(reporter => [reporter.CreateJob(options.Cluster.RebalanceInterval)]);
        }

        services.AddSingleton(_ => new RoutedTenants(RoutedTenantsOf(options)));
        services.AddSingleton<RunningSettings>().AddSingleton<ConfigurationReload>()
            .AddSingleton<IConfigurationReload>(static provider => provider.GetRequiredService<ConfigurationReload>());
        services.AddSingleton(provider => new BackupSources(
            options.Restore.Directory,
            options.Restore.Databases.ToDictionary(static copy => copy.Name, static copy => copy.ConnectionString),
            options.Restore.BucketCopy, provider.GetRequiredService<TimeProvider>()));
    }

    public static string[] RoutedTenantsOf(MailClusterOptions options) =>
        [.. options.Outbound.Routes.Select(static route => route.Tenant).OfType<string>()];
}
