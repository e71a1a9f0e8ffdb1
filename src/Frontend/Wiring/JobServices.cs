using System.Diagnostics.Metrics;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Diagnosis;
using MailCluster.Actors.Fairness;
using MailCluster.Actors.Jobs;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Profiles;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Sending;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tracing;
using MailCluster.Admin.Maintenance.Jobs;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Edge.Sessions;
using MailCluster.Remote.Smtp;
using MailCluster.Storage.ObjectStorage;
using MailCluster.Storage.Postgres;
using MailCluster.Storage.Sqlite;
using MailCluster.Storage.Stores.Access.SingleSignOn;
using MailCluster.Storage.Stores.Migration;

namespace MailCluster.Frontend.Wiring;

/// <summary>Registers the job runner, and collects the jobs of all features for it.</summary>
internal static class JobServices
{
    /// <summary>Adds the jobs of a service. They are created when the node starts.</summary>
    public static IServiceCollection AddJobs<T>(this IServiceCollection services, Func<T, IEnumerable<Job>> create)
        where T : notnull => services.AddSingleton(provider => create(provider.GetRequiredService<T>()).ToArray());

    public static IEnumerable<Job> GetJobs(this IServiceProvider services) =>
        services.GetServices<Job[]>().SelectMany(static jobs => jobs);

    public static void AddJobRunner(this IServiceCollection services, IMailStore store, TimeSpan startDelay)
    {
        var (claims, sweeper) = store is SqliteMailStore single
            ? (single.JobStore, single.Sweeper)
            : (((PostgresMailStore)store).JobStore, ((PostgresMailStore)store).Sweeper);
        services.AddSingleton(sweeper.Jobs.ToArray());
        services.AddKeyedSingleton<INodeAnswerer, JobAnswerer>(JobAnswerer.Kind);
        services.AddSingleton(provider =>
        {
            var trial = provider.GetRequiredService<TrialRestore>();
            var runner = new JobRunner(
                provider.GetRequiredService<TimeProvider>(),
                provider.GetRequiredService<ILoggerFactory>().CreateLogger("MailCluster.Jobs"), claims)
            {
                IsTrial = () => trial.IsOn,
                StartDelay = startDelay,
            };
            provider.GetRequiredService<ProfileCache>().Noticed += runner.OnNoticed;
            provider.GetService<IShardHomes>()?.Changed += runner.OnShardsMoved;
            JobMetrics.Observe(provider.GetRequiredService<IMeterFactory>(), runner);
            return runner;
        });
        services.AddSingleton(CollectBackgroundWork);
    }

    private static BackgroundWork CollectBackgroundWork(IServiceProvider node)
    {
        PendingWork[] pending =
        [
            node.GetRequiredService<AppPasswordUses>().Pending,
            node.GetRequiredService<BodyStorage>().Prefetches,
            node.GetRequiredService<DoorUse>().Pending,
            node.GetRequiredService<FailedLogins>().Pending,
            node.GetRequiredService<LoginWatch>().Pending,
            node.GetRequiredService<ProviderUse>().Pending,
            node.GetRequiredService<SendingPolicy>().Pending,
            node.GetRequiredService<ShortestRetention>().Pending,
            node.GetRequiredService<SmtpTransport>().Prefetches,
            node.GetRequiredService<UsersWithoutKeys>().Pending,
        ];
        Func<Task>[] flushes =
        [
            () => node.GetRequiredService<MailTrace>().FlushAsync(CancellationToken.None),
            node.GetRequiredService<ActivityRecorder>().FlushAsync,
            node.GetRequiredService<ArrivalRecorder>().FlushAsync,
            node.GetRequiredService<LoginRecorder>().FlushAsync,
            node.GetRequiredService<SentRecorder>().FlushAsync,
            node.GetRequiredService<DownloadCounts>().FlushAsync,
        ];
        return new(node.GetRequiredService<JobRunner>(), pending, flushes);
    }
}
