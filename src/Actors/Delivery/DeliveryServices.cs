using Akka.Actor;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.JunkControl;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Outbound.Reports;
using MailCluster.Actors.Profiles;
using MailCluster.Actors.Scheduling;
using MailCluster.Actors.Sending;
using MailCluster.Actors.Sharing;
using MailCluster.Actors.Sieve;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tracing;
using MailCluster.Actors.Translations;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Delivery;

/// <summary>The features that take part in a delivery. A new one becomes a parameter here.</summary>
/// <param name="Record">Notes a committed message for the trace and for the setup of its domains.</param>
internal sealed record DeliveryFeatures(
    DeliveryFilters Filters, SpooledFilters SpooledFilters, SpooledInvitations Invitations, LocalCopies Copies,
    HeldMailboxes Held, SentCopies Sent, ArchiveCopies Archive, QuarantineSize Quarantine, LimitNotices Notices,
    Rerouting Rerouting, HostedCopies Hosted, WaitingForwards Forwards,
    Func<AcceptedMessage, ValueTask> Record);

/// <summary>Builds delivery for the node, the simulation and the actor tests. They supply stores and options.</summary>
internal static class DeliveryServices
{
    public static IServiceCollection AddDelivery(this IServiceCollection services, string hostName) => services
        .AddSingleton<DeliveryFeatures>().AddSingleton<DeliveryMetrics>().AddSingleton<SpoolMetrics>()
        .AddSingleton<LocalCopies>().AddSingleton<SentCopies>().AddSingleton<ArchiveCopies>()
        .AddSingleton<ArchiveLoops>().AddSingleton<SpooledInvitations>().AddSingleton<SchedulingMetrics>()
        .AddSingleton<HeldMailboxes>().AddSingleton<QuotaMetrics>().AddSingleton<MailboxOwners>()
        .AddSingleton<HostedCopies>().AddSingleton<GatewayReturns>().AddSingleton<WaitingForwards>()
        .AddSingleton<QuarantineSize>().AddSingleton<Rerouting>().AddFilters(hostName).AddOutgoing(hostName)
        .AddSingleton(static node => new MailboxQuotas(
            node.Get<IQuotaStore>(), node.Get<MailProfiles>(), node.Get<QuotaPolicy>(), node.Get<TimeProvider>(),
            node.Get<QuotaMetrics>()))
        .AddSingleton(static node => new Spool(
            node.Get<ActorSystem>(), node.Get<MailboxRegion>(), node.Get<ISpoolStore>(), node.Get<SpoolOptions>(),
            node.Get<SpoolMetrics>(), node.Get<ILoggerFactory>(), node.Get<MailTrace>(), node.Get<ElsewhereRows>(),
            node.Get<SenderReports>(), node.Get<DeliveryFeatures>()))
        .AddSingleton(static node => new MessageAcceptor(
            node.Get<MailboxRegion>(), node.Get<Spool>(), node.Get<IBodyStore>(), node.Get<DeliveryOptions>(),
            node.Get<TimeProvider>(), node.Get<DeliveryMetrics>(), node.Get<ILoggerFactory>(), node.Get<MailTrace>(),
            node.Get<DeliveryAnswers>()));

    private static IServiceCollection AddFilters(this IServiceCollection services, string hostName) => services
        .AddSingleton(new SieveHost(hostName)).AddSingleton<HeavyWork>().AddSingleton<ScriptCache>()
        .AddSingleton<ScriptRunner>().AddSingleton<FolderTargets>().AddSingleton<EditedBodies>()
        .AddSingleton<Redirects>().AddSingleton<RedirectLoops>().AddSingleton<OutgoingActions>()
        .AddSingleton<FilterPlanner>().AddSingleton<SieveMetrics>().AddSingleton<DeliveryFilters>()
        .AddSingleton<SpooledFilters>();

    private static IServiceCollection AddOutgoing(this IServiceCollection services, string hostName) => services
        .AddSingleton<SendingPolicy>().AddSingleton<SendingMetrics>().AddSingleton<OutboundMetrics>()
        .AddSingleton<Delegations>().AddSingleton<LimitNotices>()
        .AddSingleton(static node => new AutoResponder(
            node.Get<ActorSystem>(), node.Get<IAutoReplyStore>(), node.Get<MailProfiles>(), node.Get<SenderReports>(),
            node.Get<Spool>(), node.Get<ILoggerFactory>()))
        .AddSingleton<DeliveryAnswers>().AddSingleton(static node => new OutboundTells(node.GetService<EntityRelay>()))
        .AddSingleton<ForwardedSenders>()
        .AddSingleton(static node => new RecipientRoutes(
            node.Get<AccountDirectory>(), node.Get<ForwardedSenders>(), node.Get<TimeProvider>())
        {
            Policy = node.Get<SendingPolicy>(),
            Members = node.Get<Delegations>(),
            Border = new(node.Get<AccountDirectory>(), node.Get<ISenderLists>()),
        })
        .AddSingleton(static node => new ElsewhereRows(
            node.Get<ISpoolStore>(), node.Get<OutboundTells>(), node.Get<OutboundOptions>(),
            node.Get<OutboundMetrics>(), node.Get<TimeProvider>(), node.Get<ILoggerFactory>())
        {
            Limits = node.Get<RecipientLimits>(),
        })
        .AddSingleton(node => new SenderReports(
            node.Get<RecipientRoutes>(), node.Get<IBodyStore>(), node.Get<ISpoolStore>(), hostName,
            node.Get<OutboundOptions>(), node.Get<OutboundMetrics>(), node.Get<TimeProvider>(),
            node.Get<ILoggerFactory>())
        {
            Owners = node.Get<MailboxOwners>(),
            Forwards = node.Get<WaitingForwards>(),
            Mail = node.Get<SystemMail>(),
        });

    private static T Get<T>(this IServiceProvider node)
        where T : notnull => node.GetRequiredService<T>();
}
