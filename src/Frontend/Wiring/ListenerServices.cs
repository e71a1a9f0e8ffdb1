using MailCluster.Actors.Storage;
using MailCluster.Cluster;
using MailCluster.Frontend.Certificates;
using MailCluster.Frontend.Edge;
using MailCluster.Frontend.Edge.Accept;
using MailCluster.Frontend.Edge.Diagnosis;
using MailCluster.Frontend.Edge.Sessions;
using MailCluster.Frontend.Edge.Timers;
using MailCluster.Frontend.Edge.Tls;
using MailCluster.Frontend.Observability;
using MailCluster.Frontend.Options;
using MailCluster.Frontend.Sasl;
using MailCluster.Messages;
using MailCluster.Remote.Certificates;
using MailCluster.Storage.Postgres;

namespace MailCluster.Frontend.Wiring;

/// <summary>Registers the mail listeners, with their certificates and overload control.</summary>
internal static class ListenerServices
{
    public static void AddEdge(this IServiceCollection services, MailClusterOptions options, ClusterNode? cluster)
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
            Looked = (Action)provider.GetRequiredService<CommandRecorder>().Tick
                + provider.GetRequiredService<NodeUtilization>().Tick,
        });
        services.AddDiagnosis();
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
            CertificatesInUse(provider.GetRequiredService<CertificateCache>(), cluster),
            options.Tls.ExpiryWarning, provider.GetRequiredService<System.Diagnostics.Metrics.IMeterFactory>(),
            provider.GetRequiredService<TimeProvider>(), provider.GetRequiredService<ILogger<CertificateWatch>>()));
        services.AddSingleton<SaslOffer>().AddSingleton<SecurityContexts>();
        services.AddDoors();
        services.AddSingleton<Logins>().AddSingleton<LoginWatch>().AddMessages();
        services.AddSingleton<EdgeServices>().AddSingleton<Connections>().AddSingleton<LoginDependencies>();
        services.AddSingleton<SmtpDependencies>().AddSingleton<Pop3Dependencies>().AddSingleton<ImapDependencies>();
        services.AddSingleton<SieveDependencies>().AddSingleton<Intake.ISubmissions, ListenerSubmissions>();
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

    private static OverloadGate NewOverloadGate(IServiceProvider provider) => new(
        provider.GetRequiredService<BackPressureOptions>(), provider.GetRequiredService<EdgeMetrics>(),
        provider.GetRequiredService<TimeProvider>(), provider.GetRequiredService<ILogger<OverloadGate>>())
    {
        WaitForReads = provider.GetRequiredService<IMailStore>() is PostgresMailStore shared
            ? shared.WaitForQueuedReadsAsync : static () => Task.CompletedTask,
    };
}
