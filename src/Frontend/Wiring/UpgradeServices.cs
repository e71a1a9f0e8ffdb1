using System.Diagnostics.Metrics;
using MailCluster.Actors.Cluster;
using MailCluster.Admin.Maintenance.Upgrades;
using MailCluster.Frontend.Options;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Upgrades;

namespace MailCluster.Frontend.Wiring;

/// <summary>Registers the gate of the upgrade, with its metric and its job.</summary>
internal static class UpgradeServices
{
    public static void AddUpgrade(this IServiceCollection services, MailClusterOptions options)
    {
        var isSqlite = options.Store.Kind == StoreKind.Sqlite;
        services.AddSingleton(options.Upgrade);
        services.AddSingleton(provider => new UpgradeStore(provider.GetRequiredService<ISqlEngine>(), isSqlite));
        services.AddSingleton(CreateGate);
        services.AddSingleton<UpgradeFinisher>().AddJobs<UpgradeFinisher>(static finisher => [finisher.CreateJob()]);
    }

    private static UpgradeGate CreateGate(IServiceProvider provider)
    {
        var store = provider.GetRequiredService<UpgradeStore>();
        var gate = new UpgradeGate(async cancel => (await store.ReadAsync(cancel)).IsFinished);
        provider.GetRequiredService<IMeterFactory>().Create("MailCluster").CreateObservableGauge(
            "mailcluster.upgrade.unfinished", () => gate.IsOpen ? 0L : 1L, "{upgrade}",
            "1 while the previous version can still start on the store, and 0 once the upgrade is finished.");
        return gate;
    }
}
