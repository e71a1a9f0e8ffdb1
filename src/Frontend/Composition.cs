using System.Buffers.Binary;
using System.Security.Cryptography;
using MailCluster.Actors;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.JunkControl;
using MailCluster.Actors.Limits;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Actors.Outbound.Reports;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Scheduling;
using MailCluster.Actors.Shards;
using MailCluster.Actors.Sieve;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tracing;
using MailCluster.Admin;
using MailCluster.Admin.Audit;
using MailCluster.Admin.Collections;
using MailCluster.Admin.Dkim;
using MailCluster.Admin.DnsRecords;
using MailCluster.Admin.Http;
using MailCluster.Admin.Uploads;
using MailCluster.Cluster;
using MailCluster.Frontend.Certificates;
using MailCluster.Frontend.Edge;
using MailCluster.Frontend.Edge.Accept;
using MailCluster.Frontend.Edge.Inspection;
using MailCluster.Frontend.Edge.Sessions;
using MailCluster.Frontend.Edge.Timers;
using MailCluster.Frontend.Edge.Tls;
using MailCluster.Frontend.Edge.Web;
using MailCluster.Frontend.Observability;
using MailCluster.Frontend.Options;
using MailCluster.Frontend.Sasl;
using MailCluster.Messages;
using MailCluster.Remote.Certificates;
using MailCluster.Remote.Milter;
using MailCluster.Remote.Origin;
using MailCluster.Shared;
using MailCluster.Storage.Postgres;
using MailCluster.Storage.Sqlite;
using MailCluster.Storage.Stores;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using ActorSystem = Akka.Actor.ActorSystem;

namespace MailCluster.Frontend;

/// <summary>The composition root. It builds a node, starting with the store and ending with the listeners.</summary>
internal static class Composition
{
    /// <summary>The default body limit for admin requests, most of which contain only a few names.</summary>
    private const long AdminRequestOctetsMax = 256 * 1024;

    /// <summary>
    /// Opens the store and registers all services. Ports open later, when the node starts.
    /// </summary>
    /// <param name="onJoining">See <see cref="ClusterNodeOptions.OnJoining"/>.</param>
    public static async Task<Node> OpenAsync(
        MailClusterOptions options, Stream logOutput, TimeProvider time, Action<ClusterMember>? onJoining = null)
    {
        ProcessHeaps.LimitArenas();
        var foundation = Foundation.Make(options.Log, logOutput, time);

        // The actor system does not depend on the store, so create it in parallel.
        var actors = Task.Run(() => NodeActors.Create(
            "mailcluster", new NodeSetup(time, foundation.Loggers, new ActorsMetrics(foundation.Meters))));
        try
        {
            foundation.Export(options.Telemetry, options.Node.Name);
            var cluster = options.Store.Kind == StoreKind.PostgreSql
                ? await ClusterNode.JoinAsync(
                    ClusterOptionsOf(options) with { OnJoining = onJoining }, foundation.Loggers, foundation.Meters,
                    time, CancellationToken.None)
                : null;
            IMailStore store = cluster is null
                ? await SqliteMailStore.OpenAsync(
                    new SqliteStoreOptions
                    {
                        DataDirectory = options.Node.DataDirectory, Removed = options.Quota.Removed,
                        RunsOwnJobs = false,
                    },
                    time, foundation.Loggers, foundation.Meters)
                : cluster.Mail;
            try
            {
                var http = new List<(string Binding, ListenOptions Options)>();
                var tenants = await RemoteMail.TenantsAsync(options.Outbound.Routes, store.Tenants);
                var builder = Describe(options, foundation, store, cluster, tenants, http, time);
                await builder.Services.AddSecretsAsync(options, store, cluster, foundation.Loggers, time);
                await builder.Services.AddBodiesAsync(options, store, foundation.Meters, foundation.Loggers, time);
                builder.Services.AddSingleton(await actors);
                return new Node(options, foundation, store, cluster, Build(builder), http);
            }
            catch
            {
                await (cluster?.DisposeAsync() ?? store.DisposeAsync());
                throw;
            }
        }
        catch
        {
            await (await actors).Terminate();
            foundation.Dispose();
            throw;
        }
    }

    public static LogonLimitOptions LogonLimitsOf(LogonOptions options) => new()
    {
        FailuresPerSource = options.MaxLogonFailuresPerSource,
        FailuresPerUser = options.MaxLogonFailuresPerUser,
        Window = options.LogonFailureWindow,
        MaxDelay = options.MaxLogonDelay,
    };

    public static QuotaPolicy QuotaPolicyOf(StorageQuotaOptions options) =>
        new() { Preset = options.Preset, IsPermanent = options.OverQuotaReply == OverQuotaReply.Permanent };

    /// <summary>The configuration has been validated, so the advertised address and the TLS files are set.</summary>
    private static ClusterNodeOptions ClusterOptionsOf(MailClusterOptions options) => new()
    {
        Name = options.Node.Name,
        DataDirectory = options.Node.DataDirectory,
        ConnectionString = options.Store.ConnectionString,
        Store = options.Store.Pools with
        {
            Removed = options.Quota.Removed,
            RunsOwnJobs = false,
            Silence = PostgresStoreOptions.SilenceFor(options.Cluster.LeaseDuration),
        },
        Endpoint = options.Cluster.Endpoints[0],
        AdvertisedAddress = options.AdvertisedAddress!,
        AcceptsMailWhenCutOff = options.Cluster.AcceptMailWhenCutOff,
        LeaseDuration = options.Cluster.LeaseDuration,
        Links = MailCluster.Cluster.LinkOptions.For(options.Cluster.LeaseDuration) with
        {
            Tls = options.Cluster.MutualTls
                ? new(options.Cluster.CertificateFile!, options.Cluster.KeyFile!, options.Cluster.CaFile!)
                : null,
        },
    };

    private static WebApplicationBuilder Describe(
        MailClusterOptions options, Foundation foundation, IMailStore store, ClusterNode? cluster,
        IReadOnlyDictionary<string, TenantId> tenants, List<(string Binding, ListenOptions Options)> http,
        TimeProvider time)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions { ApplicationName = "mailcluster" });
        var services = builder.Services;
        services.AddSingleton(time);
        services.AddSingleton(foundation.Loggers).AddSingleton(typeof(ILogger<>), typeof(CategoryLogger<>));
        services.AddSingleton(foundation.Meters).AddSingleton(foundation.Log);
        services.AddSingleton(foundation.Exporter);
        services.AddSingleton(options);
        services.AddSingleton(store);
        services.AddSingleton(store.Directory);
        services.AddSingleton(store.Passwords);
        services.AddSingleton(store.Spool).AddSingleton(store.Outbound);
        services.AddSingleton(store.SigningKeys).AddSingleton(store.Bodies);
        services.AddSingleton(cluster?.Mail.Engine ?? ((SqliteMailStore)store).Engine);
        services.AddSingleton<IAutoReplyStore, AutoReplyStore>();
        services.AddSieve();
        services.AddScheduling();
        services.AddMailboxFeatures();
        services.AddSingleton(store.Quotas);
        services.AddSingleton(store.Tenants).AddSingleton(store.Trace);
        services.AddSingleton(store.Removed);
        services.AddSingleton(store.Committer);
        if (cluster is not null)
        {
            services.AddCluster(cluster);
        }

        AddActors(services, options, cluster);
        RemoteMail.Add(services, options, cluster, tenants);
        AddQuotas(services, options.Quota);
        AddTrace(services, options.Trace);
        AddEdge(services, options);
        services.AddIncomingPolicy(options.Smtp);
        services.AddJunkLearning(options.Junk);
        services.AddFeedback(options.Reports);
        services.AddWebhooks(options.Webhooks);
        services.AddSingleSignOn(options);
        services.AddSending(options);
        services.AddWebListeners();
        services.AddConsole();
        services.AddDav(options.Dav);
        services.AddAcme(options);
        services.AddDiscovery(options);
        AddJobs(services, options, store);
        services.AddManagement(options);
        services.AddSingleton<IResourceShortage>(provider => provider.GetRequiredService<ResourceWatch>());
        services.AddSingleton(options.Accounts).AddAdmin(options.Http.AdminTokenFile);
        services.Configure<HostOptions>(
            host => host.ShutdownTimeout = options.Node.DrainTimeout + TimeSpan.FromSeconds(30));
        services.Configure<ConsoleLifetimeOptions>(lifetime => lifetime.SuppressStatusMessages = true);

        EdgeEndpoints.PreferInlineCompletions();
        builder.WebHost.UseKestrelCore().UseSockets(EdgeEndpoints.ConfigureTransport)
            .ConfigureKestrel(kestrel => Listen(kestrel, options, cluster, http));
        return builder;
    }

    private static WebApplication Build(WebApplicationBuilder builder)
    {
        var app = builder.Build();
        app.UseExceptionHandler();
        app.UseStatusCodePages();
        app.UseWebListeners();
        AdminRoutes.AddTo(app);
        app.UseRouting();
        app.MapObservability();
        return app;
    }

    private static void AddActors(IServiceCollection services, MailClusterOptions options, ClusterNode? cluster)
    {
        if (cluster is null)
        {
            services.AddSingleton(provider =>
            {
                var shards = new ShardActors(provider.GetRequiredService<ActorSystem>());
                shards.StartAll();
                return shards;
            });
            services.AddSingleton(provider => new Maildrops(provider.GetRequiredService<MailboxRegion>()));
        }
        services.AddSingleton(new AccountOptions
        {
            Iterations = options.Accounts.ScramIterations,
            Realms = options.Accounts.RealmMap,
            NameLifetime = ChangeTopic.CacheLifetime,
            ForwardsElsewhere = true,
            DecoySecret = cluster?.Database.Secret ?? [],
            PasswordCacheEntries = Math.Max(options.Accounts.MaxCachedLogons, 1),
            PasswordLifetime = options.Accounts.MaxCachedLogons == 0 ? TimeSpan.Zero : new AccountOptions()
                .PasswordLifetime,
        });
        services.AddSingleton<AccountMetrics>().AddSingleton(AccountServices.Directory);
        services.AddDirectories(options.Directories);
        services.AddSingleton<AppPasswordUses>().AddSingleton<UsersWithoutKeys>();
        services.AddSingleton(MailboxOptions.OfNode).AddSingleton<MailboxMetrics>();
        services.AddSingleton(provider => new MailboxRegion(
            provider.GetRequiredService<ShardActors>(), provider.GetRequiredService<IMailStore>().Mailboxes,
            provider.GetRequiredService<IMailStore>().Committer, provider.GetRequiredService<MailboxOptions>(),
            provider.GetRequiredService<MailboxMetrics>(), provider.GetRequiredService<ILoggerFactory>(),
            new QuotaNotices(
                provider.GetRequiredService<MailboxQuotas>(), provider.GetRequiredService<IMailStore>().Bodies,
                provider.GetRequiredService<QuotaMetrics>()),
            provider.GetService<IShardHomes>()).WithCollections(provider).WithPreloading(provider));
        services.AddCollections();
        services.AddSingleton(new SourceLimitOptions
        {
            HashSecret = BinaryPrimitives.ReadUInt64LittleEndian(RandomNumberGenerator.GetBytes(sizeof(ulong))),
            Logons = LogonLimitsOf(options.Accounts),
            // On a single node, a late answer only means that the CPU is busy, which is no reason to refuse a client.
            AskDeadline = cluster is null ? TimeSpan.FromSeconds(30) : new SourceLimitOptions().AskDeadline,
        });
        services.AddSingleton<LimitsMetrics>().AddSingleton(provider => new SourceLimits(
            provider.GetRequiredService<ShardActors>(), provider.GetRequiredService<SourceLimitOptions>(),
            provider.GetRequiredService<LimitsMetrics>(), provider.GetRequiredService<ILoggerFactory>()));
        AddDelivery(services, cluster);
    }

    private static void AddDelivery(IServiceCollection services, ClusterNode? cluster)
    {
        AddSpool(services.AddSingleton(new ClusterUpgrade(() => cluster?.Member.Owners.Table?.Nodes ?? [])));
        services.AddSingleton(new DeliveryOptions()).AddSingleton<DeliveryMetrics>();
        services.AddSingleton(provider => new MessageAcceptor(
            provider.GetRequiredService<MailboxRegion>(), provider.GetRequiredService<Spool>(),
            provider.GetRequiredService<IMailStore>().Bodies, provider.GetRequiredService<DeliveryOptions>(),
            provider.GetRequiredService<TimeProvider>(), provider.GetRequiredService<DeliveryMetrics>(),
            provider.GetRequiredService<ILoggerFactory>(),
            provider.GetRequiredService<MailTrace>(), provider.GetRequiredService<DeliveryAnswers>())
        {
            Filters = provider.GetRequiredService<DeliveryFilters>(),
            Copies = provider.GetRequiredService<LocalCopies>(),
            Held = provider.GetRequiredService<MoveStore>().HeldMailboxes,
            Archive = provider.GetRequiredService<ArchiveCopies>(),
            Sent = provider.GetRequiredService<SentCopies>(),
            RecordSubject = provider.GetRequiredService<SubjectRecorder>().RecordAsync,
        });
        services.AddSingleton<MoveStore>();
        services.AddSingleton<SubjectSettingStore>().AddSingleton(provider => new SubjectRecorder(
            provider.GetRequiredService<SubjectSettingStore>().Tenants,
            provider.GetRequiredService<AccountDirectory>(), provider.GetRequiredService<MailTrace>()));
        services.AddSingleton(provider => new MessageImporter(
            provider.GetRequiredService<MailboxRegion>(), provider.GetRequiredService<IMailboxStore>(),
            provider.GetRequiredService<DeliveryOptions>(), provider.GetRequiredService<TimeProvider>(),
            provider.GetRequiredService<DeliveryMetrics>(), provider.GetRequiredService<OpenFolders>()));
        services.AddSingleton(provider => provider.GetRequiredService<IMailStore>().Mailboxes);
    }

    private static void AddJobs(IServiceCollection services, MailClusterOptions options, IMailStore store)
    {
        services.AddJobRunner(store);
        services.AddSingleton<DkimRotation>().AddJobs<DkimRotation>(static rotation => [rotation.CreateJob()]);
        services.AddSingleton<MxMonitor>().AddJobs<MxMonitor>(static monitor => [monitor.CreateJob()]);
        services.AddSingleton(options.Audit).AddJobs<AuditLog>(log => [AuditRetention.CreateJob(log, options.Audit)]);
        services.AddJobs<MailTrace>(static trace => trace.CreateJobs());
        services.AddJobs<UnsentMailWatch>(static watch => watch.CreateJobs());
        services.AddSingleton<RetentionSearch>().AddJobs<IServiceProvider>(static provider =>
            [provider.GetRequiredService<RetentionSweep>().CreateJob(provider.GetRequiredService<RetentionSearch>())]);
    }

    private static void AddSpool(IServiceCollection services) =>
        services.AddSingleton<LocalCopies>().AddSingleton<SpoolMetrics>().AddSingleton(provider => new Spool(
            provider.GetRequiredService<ActorSystem>(), provider.GetRequiredService<MailboxRegion>(),
            provider.GetRequiredService<ISpoolStore>(), new SpoolOptions(),
            provider.GetRequiredService<SpoolMetrics>(), provider.GetRequiredService<ILoggerFactory>(),
            provider.GetRequiredService<MailTrace>(),
            provider.GetRequiredService<ElsewhereRows>(), provider.GetRequiredService<SenderReports>(),
            provider.GetRequiredService<SpooledFilters>(), provider.GetRequiredService<SpooledInvitations>(),
            provider.GetRequiredService<LocalCopies>(), provider.GetRequiredService<MoveStore>().HeldMailboxes,
            provider.GetRequiredService<SentCopies>())
        {
            Quarantine = provider.GetRequiredService<QuarantineSize>(),
            Notices = provider.GetRequiredService<Actors.Sending.LimitNotices>(),
        });

    private static void AddQuotas(IServiceCollection services, StorageQuotaOptions options)
    {
        services.AddSingleton<QuotaMetrics>().AddSingleton<MailboxQuotas>().AddSingleton<ShortestRetention>();
        services.AddSingleton(provider => new RetentionSweep(
            provider.GetRequiredService<IQuotaStore>(), provider.GetRequiredService<ICommitter>(),
            provider.GetRequiredService<Maildrops>(), provider.GetRequiredService<RetentionOptions>(),
            provider.GetRequiredService<TimeProvider>(), provider.GetRequiredService<QuotaMetrics>(),
            provider.GetRequiredService<ILoggerFactory>()));
        services.AddSingleton(QuotaPolicyOf(options) with { CacheLifetime = ChangeTopic.CacheLifetime });
        services.AddSingleton(new RetentionOptions
        {
            Interval = options.RetentionSweepInterval,
            PresetDays = options.Preset.RetentionDays is > 0 and var days ? days : null,
        });
    }

    private static void AddTrace(IServiceCollection services, TraceOptions options) =>
        services.AddSingleton(new MailTraceOptions { KeepFor = options.KeepFor, EventsMax = options.MaxEvents })
            .AddSingleton<TraceMetrics>().AddSingleton<TraceSearch>()
            .AddSingleton<FailedLogins>()
            .AddSingleton(provider => new MailTrace(
                provider.GetRequiredService<ITraceStore>(), provider.GetRequiredService<MailTraceOptions>(),
                provider.GetRequiredService<TimeProvider>(), provider.GetRequiredService<TraceMetrics>(),
                provider.GetRequiredService<ILoggerFactory>())
            {
                Activity = provider.GetRequiredService<ActivityRecorder>(),
                LogsMessages = provider.GetRequiredService<Reloadable<LogOptions>>().Value.LogsMessages,
            });

    private static OverloadGate NewOverloadGate(IServiceProvider provider) => new(
        provider.GetRequiredService<BackPressureOptions>(), provider.GetRequiredService<EdgeMetrics>(),
        provider.GetRequiredService<TimeProvider>(), provider.GetRequiredService<ILogger<OverloadGate>>())
    {
        WaitForReads = provider.GetRequiredService<IMailStore>() is PostgresMailStore shared
            ? shared.WaitForQueuedReadsAsync : static () => Task.CompletedTask,
    };

    private static void AddEdge(IServiceCollection services, MailClusterOptions options)
    {
        var disk = new DriveInfo(options.Node.DataDirectory);
        TimeSpan? lease = options.Store.Kind == StoreKind.Sqlite ? null : options.Cluster.LeaseDuration;
        services.AddSingleton(provider => new ResourceWatch(
            options.BackPressure,
            DiskReadings(disk, provider.GetRequiredService<IMailStore>()), ProcessHeaps.Release,
            "/", provider.GetRequiredService<System.Diagnostics.Metrics.IMeterFactory>(),
            provider.GetRequiredService<TimeProvider>(), provider.GetRequiredService<ILogger<ResourceWatch>>())
        {
            ReleaseWhileShort = () => ProcessHeaps.ReleaseNearLimit(lease),
        });
        services.AddSingleton(options.BackPressure).AddSingleton(NewOverloadGate).AddSingleton<ConnectionAdmission>();
        services.AddSingleton<NodeStatus>().AddSingleton<IdleClock>().AddSingleton<QuietCollection>()
            .AddSingleton<EdgeMetrics>();
        services.AddSingleton(provider => new CertificateCache(
            [.. options.Tls.Certificates.Select(
                pair => new CertificateFiles(pair.Names, pair.CertificateFile, pair.KeyFile))],
            options.Tls.SelfSignedFallback
                ? new CertificateFiles(
                    [], Path.Combine(options.Node.DataDirectory, "tls", "cert.pem"),
                    Path.Combine(options.Node.DataDirectory, "tls", "key.pem"))
                : null,
            options.Node.Name, provider.GetRequiredService<TimeProvider>(),
            provider.GetRequiredService<ILogger<CertificateCache>>())
        {
            Stored = provider.GetService<StoredCertificates>(),
            HostNames = provider.GetService<AcmeSettings>()?.HostNames ?? [],
        });
        services.AddSingleton(provider => new CertificateWatch(
            CertificatesInUse(provider.GetRequiredService<CertificateCache>(), provider.GetService<ClusterNode>()),
            options.Tls.ExpiryWarning, provider.GetRequiredService<System.Diagnostics.Metrics.IMeterFactory>(),
            provider.GetRequiredService<TimeProvider>(), provider.GetRequiredService<ILogger<CertificateWatch>>()));
        services.AddSingleton<SaslOffer>().AddSingleton<SecurityContexts>();
        services.AddSingleton<Logins>().AddSingleton<LoginWatch>().AddMessages();
        services.AddSingleton(provider => new OpenFolders(
            provider.GetRequiredService<IMailStore>().Folders, provider.GetRequiredService<MailboxRegion>()));
        services.AddSingleton<EdgeServices>().AddSingleton<Connections>();
        services.AddSingleton(new OriginOptions
        {
            TrustedSealers = options.Smtp.SenderChecks.TrustedSealers,
            ChecksSenderId = options.Smtp.SenderChecks.ChecksSenderId,
        });
        services.AddSingleton<OriginMetrics>().AddSingleton<OriginCheck>().AddSingleton<DmarcActions>();
        services.AddSingleton<MilterMetrics>().AddSingleton<BindingInspectors>();
        services.AddSingleton<MailTransport>().AddSingleton<MailEdges>();
        services.AddHostedService(provider => provider.GetRequiredService<MailEdges>()).AddHostedService<EdgeDrain>();
    }

    /// <summary>Captures the instances, because a timer may call the result while services are disposed.</summary>
    private static Func<IEnumerable<CertificateInUse>> CertificatesInUse(
        CertificateCache certificates, ClusterNode? cluster) =>
        () => [.. certificates.InUse, .. cluster?.Links.Certificates ?? []];

    /// <summary>Captures the instances, because a timer may call the result while services are disposed.</summary>
    private static Func<DiskReading> DiskReadings(DriveInfo disk, IMailStore store) =>
        () => new(disk.AvailableFreeSpace, store.ReusableOctets);

    private static void Listen(
        KestrelServerOptions kestrel, MailClusterOptions options, ClusterNode? cluster,
        List<(string Binding, ListenOptions Options)> listeners)
    {
        kestrel.AddServerHeader = false;
        kestrel.Limits.MaxRequestBodySize = AdminRequestOctetsMax;
        WebListeners.Listen(kestrel, options.Web, listeners);
        foreach (var endpoint in options.Http.Endpoints)
        {
            kestrel.Listen(endpoint, listen => listeners.Add(("http", listen)));
        }

        if (cluster is not null)
        {
            LinkEndpoints.Listen(
                kestrel, options.Cluster.Endpoints, listen => listeners.Add(("cluster", listen)));
        }
    }
}
