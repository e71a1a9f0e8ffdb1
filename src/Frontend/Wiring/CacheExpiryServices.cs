using MailCluster.Actors.ColdMail;
using MailCluster.Actors.Storage;
using MailCluster.Frontend.Options;
using MailCluster.Storage.ColdMail.Caches;
using MailCluster.Storage.Sqlite;

namespace MailCluster.Frontend.Wiring;

/// <summary>Registers the expiry of the parsed headers and the full-text index of old mail.</summary>
internal static class CacheExpiryServices
{
    public static void AddCacheExpiry(this IServiceCollection services, MailClusterOptions options, IMailStore store)
    {
        services.AddSingleton(new ExpiryAge(options.Store.Objects?.PackAfter ?? TimeSpan.Zero));
        services.AddSingleton<FolderUses>().AddSingleton<ExpiryMetrics>();
        if (store is SqliteMailStore)
        {
            services.AddSingleton<ICacheEviction, SqliteTextEviction>();
        }
        else
        {
            services.AddSingleton<ICacheEviction, PostgresTextEviction>();
        }

        services.AddSingleton<FolderUseWriter>().AddJobs<FolderUseWriter>(static writer => writer.CreateJobs());
        services.AddSingleton<CacheExpiry>().AddJobs<CacheExpiry>(static expiry => expiry.CreateJobs());
    }
}
