using System.Diagnostics.Metrics;
using System.Reflection;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Profiles;
using MailCluster.Actors.Scheduling;
using MailCluster.Actors.Sending;
using MailCluster.Actors.Sharing;
using MailCluster.Actors.Sieve;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tracing;
using MailCluster.Actors.Translations;
using MailCluster.Shared.Smtp;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace MailCluster.Testing.Cluster;

/// <summary>Builds delivery with the node's own factory, on simulated stores.</summary>
internal static class SimulatedDelivery
{
    /// <param name="own">The options and services that replace the defaults. Nulls are skipped.</param>
    public static IServiceProvider Start<TSpool>(
        MailboxRegion region, IBodyStore bodies, TSpool spool, IMeterFactory meters, ILoggerFactory log,
        params object?[] own)
        where TSpool : class, ISpoolStore, IOutboundStore
    {
        var settings = own.OfType<SimulatedSettings>().FirstOrDefault() ?? new(region.Time);
        var services = new ServiceCollection().AddDelivery("mx.example.test").AddSingleton(SystemMail.Plain)
            .AddSingleton(region).AddSingleton(region.Shards.System).AddSingleton(region.Committer)
            .AddSingleton(region.Time).AddSingleton(meters).AddSingleton(log)
            .AddSingleton(typeof(ILogger<>), typeof(Logger<>))
            .AddSingleton(bodies).AddSingleton<ISpoolStore>(spool).AddSingleton<IOutboundStore>(spool)
            .AddSingleton<IQuotaStore>(settings).AddSingleton<ISieveDeliveryStore>(settings)
            .AddSingleton<ISieveContent>(settings).AddSingleton(new MailProfiles(settings.Cache, settings))
            .AddSingleton<IAutoReplyStore>(settings).AddSingleton<ISendingStore>(settings)
            .AddSingleton<IDirectoryStore>(settings.Directory)
            .AddSingleton(new DeliveryOptions()).AddSingleton(new SpoolOptions()).AddSingleton(new OutboundOptions())
            .AddSingleton(new QuotaPolicy()).AddSingleton(new AccountOptions { ForwardsElsewhere = true })
            .AddSingleton(new MailTraceOptions { KeepFor = TimeSpan.Zero })
            .AddSingleton(new SenderRewriting([new byte[] { 1, 2, 3 }]))
            .AddSingleton<AccountDirectory>().AddSingleton<AccountMetrics>().AddSingleton<RecipientLimits>()
            .AddSingleton<MailTrace>().AddSingleton<TraceMetrics>()
            .AddSingleton(_ => new OpenFolders(null!, region))
            .AddSingleton<Func<AcceptedMessage, ValueTask>>(static (AcceptedMessage _) => ValueTask.CompletedTask)
            .AddSingleton(new Func<IInvitationReceiver>(Unused<IInvitationReceiver>))
            .AddSingleton(Unused<ITraceStore>()).AddSingleton(Unused<ITenantStore>())
            .AddSingleton(Unused<IShareStore>()).AddSingleton(Unused<ISenderLists>());
        foreach (var service in own.OfType<object>())
        {
            services.AddSingleton(service.GetType(), service);
        }

        return services.BuildServiceProvider();
    }

    private static T Unused<T>() => DispatchProxy.Create<T, UnusedStore>();
}

/// <summary>Stands for a store that simulated mail never reaches.</summary>
public class UnusedStore : DispatchProxy
{
    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) =>
        throw new NotSupportedException($"{targetMethod} is not simulated.");
}
