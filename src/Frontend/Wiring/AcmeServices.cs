using MailCluster.Frontend.Certificates;
using MailCluster.Frontend.Edge.Tls;
using MailCluster.Frontend.Edge.Web;
using MailCluster.Frontend.Options;
using MailCluster.Intake.Http;
using MailCluster.Remote.Acme;
using MailCluster.Remote.Dns;
using MailCluster.Storage.Stores.Domains.Certificates;
using RouteOptions = MailCluster.Remote.Routing.RouteOptions;

namespace MailCluster.Frontend.Wiring;

/// <summary>Registers the services for ACME, if it is configured.</summary>
internal static class AcmeServices
{
    public static void AddAcme(this IServiceCollection services, MailClusterOptions options)
    {
        _ = services.AddSingleton<AcmeMetrics>();
        if (options.Acme.DirectoryUrl is not null)
        {
            Add(services, AcmeSettings.Of(options)!);
        }
    }

    private static void Add(IServiceCollection services, AcmeSettings settings)
    {
        var options = settings.Options;
        var authorities = AcmeFiles.ReadAuthorities(options);
        services.AddSingleton(settings with { ExternalAccount = AcmeFiles.ReadExternalAccount(options) })
            .AddSingleton(settings.Authority)
            .AddSingleton(new CertificateSchedule(settings.Authority.Directory, options.RenewAtPercent));
        services.AddSingleton<AcmeAccountStore>().AddSingleton<CertificateClaims>().AddSingleton<CertificateSubjects>()
            .AddSingleton<ServedCertificateStore>();
        services.AddSingleton(provider => ActivatorUtilities.CreateInstance<AcmeHttp>(
            provider,
            new AcmeConnections(
                provider.GetRequiredService<IDnsLookup>(), provider.GetRequiredService<RouteOptions>(), authorities,
                provider.GetRequiredService<TimeProvider>()).CreateHandler()));
        services.AddSingleton(provider => new NameChecker(
            RemoteMail.UncachedDns(provider), provider.GetRequiredService<CertificateSubjects>(), settings,
            provider.GetRequiredService<CertificateCache>().HasFile, provider.GetRequiredService<TimeProvider>()));
        services.AddSingleton<OrderSteps>().AddSingleton<CertificateSteps>().AddSingleton<CertificateWorker>()
            .AddSingleton<RenewalInformation>();
        services.AddSingleton(static provider => ActivatorUtilities.CreateInstance<AcmeService>(
            provider, (Func<CancellationToken, Task>)provider.GetRequiredService<StoredCertificates>().RefreshAsync));
        services.AddJobs<AcmeService>(static acme => acme.CreateJobs());
        services.AddSingleton<StoredCertificates>().AddSingleton<OpenChallenges>().AddSingleton<AlpnChallenges>();
        services.AddSingleton(
            WebArea.At("acme", HttpChallenges.Path, static provider =>
                new HttpChallenges(provider.GetRequiredService<OpenChallenges>()).AnswerAsync) with
            {
                Order = HttpsRedirect.Order - 1,
            });
    }
}
