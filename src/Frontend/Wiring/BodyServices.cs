using System.Diagnostics.Metrics;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Mailboxes.Repair;
using MailCluster.Frontend.Options;
using MailCluster.Storage.ColdMail;
using MailCluster.Storage.ObjectStorage;
using MailCluster.Storage.Repair;
using MailCluster.Storage.Spares;

namespace MailCluster.Frontend.Wiring;

/// <summary>Starts the object store and the sealing of bodies, if they are configured.</summary>
internal static class BodyServices
{
    /// <summary>Call it after the master key has been opened.</summary>
    /// <exception cref="Storage.StoreOpenException">The credentials of the object store cannot be read.</exception>
    public static async Task AddBodiesAsync(
        this IServiceCollection services, MailClusterOptions options, IMailStore store, IMeterFactory meters,
        ILoggerFactory loggers, TimeProvider time)
    {
        var objects = options is { Restore.IsTrial: true, Store.Objects: { } configured }
            ? configured with { ReadOnly = true } : options.Store.Objects;
        services.AddRenewal(objects ?? new(ObjectStoreKind.None));
        var settings = new BodySettings(options.Node.DataDirectory, objects, options.Store.SealBodies);
        if (settings is { Objects: null, SealsAll: false })
        {
            services.AddSingleton(_ => Create());
            AddTrial(null);
            return;
        }

        var storage = Create();
        await storage.StartAsync(store.Committer, CancellationToken.None);
        services.AddSingleton(_ => storage).AddJobs<BodyStorage>(static bodies => bodies.CreateJobs());
        services.AddJobs<BodyStorage>(static bodies => bodies.Faults.CreateJobs());
        AddTrial(storage.Bucket);
        if (storage.Bucket is { } bucket)
        {
            services.AddSingleton(bucket.State);
            services.AddSingleton<PackJobs>().AddJobs<PackJobs>(static packs => packs.CreateJobs());
            services.AddSingleton<SpareJob>().AddJobs<SpareJob>(static spares => [spares.Create()]);
        }

        BodyStorage Create() => BodyStorage.Create((SealedBodyStore)store.Bodies, settings, meters, time, loggers);

        void AddTrial(Bucket? used)
        {
            var trial = new TrialRestore(
                options.Restore.IsTrial, () => used is { Options.ReadOnly: true, Ownership.IsCopy: true });
            services.AddSingleton(trial);
            if (trial.Warning is { } warning)
            {
                Storage.History.HistoryLog.Trial(loggers.CreateLogger("MailCluster.Store"), warning);
            }
        }
    }

    /// <summary>A body in the database can be lost too, so this does not depend on an object store.</summary>
    private static void AddRenewal(this IServiceCollection services, ObjectStoreOptions objects)
    {
        services.AddSingleton<ServedNoticeSearch>().AddSingleton<RenewalStore>().AddSingleton<MessageRenewal>();
        services.AddJobs<MessageRenewal>(renewal => [renewal.CreateJob(objects.BackupRetention)]);
    }
}
