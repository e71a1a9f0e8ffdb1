using MailCluster.Actors.Storage;
using MailCluster.Cluster;
using MailCluster.Frontend.Options;
using MailCluster.Storage.SealedPasswords;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Sqlite;

namespace MailCluster.Frontend.Wiring;

/// <summary>Opens the store's secrets with the node's master key, and registers the services for them.</summary>
internal static class NodeSecrets
{
    /// <exception cref="Storage.StoreOpenException">The key is missing or wrong.</exception>
    public static async Task AddSecretsAsync(
        this IServiceCollection services, MailClusterOptions options, IMailStore store, ClusterNode? cluster,
        ILoggerFactory loggers, TimeProvider time)
    {
        var (engine, protector) = cluster is null
            ? (((SqliteMailStore)store).Engine, ((SqliteMailStore)store).Secrets)
            : (cluster.Mail.Engine, cluster.Mail.Secrets);
        var encryption = new StoreEncryption(
            engine, protector, cluster?.Name, time, loggers.CreateLogger("MailCluster.Secrets"));
        await encryption.OpenAsync(options.Store.MasterKeyFile, CancellationToken.None);
        services.AddSingleton(protector).AddSingleton(_ => encryption);
        services.AddSingleton(_ => new PasswordSealing(engine, cluster is null ? (SqliteMailStore)store : null));
        if (protector.HasKey)
        {
            services.AddJobs<PasswordSealing>(static sealing => [sealing.CreateJob()]);
        }

        if (options.Store.MasterKeyFile is not null || cluster is not null)
        {
            services.AddJobs<StoreEncryption>(static secrets => [secrets.CreateJob()]);
        }
    }
}
