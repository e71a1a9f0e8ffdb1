using MailCluster.Actors.JunkControl;
using MailCluster.Actors.Outbound.Reports;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Sending;
using MailCluster.Admin.Filters.Quarantine;
using MailCluster.Frontend.Options;
using MailCluster.Intake.JunkControl;
using MailCluster.Remote.BlockLists;
using MailCluster.Remote.RelayDomains;
using MailCluster.Storage.Stores.Filters;

namespace MailCluster.Frontend.Wiring;

/// <summary>Registers DNS lists, greylisting, sender lists, the quarantine and relay domains.</summary>
internal static class PolicyServices
{
    public static void AddIncomingPolicy(this IServiceCollection services, SmtpOptions options)
    {
        services.AddSingleton(new Reloadable<DnsListOptions>(options.DnsLists))
            .AddSingleton(new Reloadable<GreylistOptions>(options.Greylisting)).AddSingleton(options.HeldJunk);
        services.AddSingleton<GreylistStore>().AddSingleton<SenderListStore>().AddSingleton<QuarantineStore>();
        services.AddSingleton<ISenderLists>(static provider => provider.GetRequiredService<SenderListStore>());
        services.AddSingleton<PolicyMetrics>().AddSingleton<QuarantineRows>();
        services.AddSingleton<DnsLists>().AddSingleton<Greylist>();
        services.AddSingleton<RecipientProbe>().AddSingleton<RelayRecipients>();
        services.AddSingleton<RecipientChecks>().AddSingleton<JunkSorter>().AddSingleton<SortedDelivery>();
        services.AddSingleton<RemoteQuarantine>();
        services.AddSingleton<Func<IRemoteQuarantine>>(provider => provider.GetRequiredService<RemoteQuarantine>);
        services.AddSingleton<IncomingPolicy>().AddSingleton<JunkExpiry>();
        services.AddJobs<JunkExpiry>(static junk => junk.CreateJobs());
        services.AddSingleton<QuarantineDigestStore>().AddSingleton<QuarantineDigest>();
        services.AddJobs<QuarantineDigest>(static digest => [digest.CreateJob()]);
        services.AddJobs<Greylist>(static greylist => [greylist.CreateJob()]);
    }
}
