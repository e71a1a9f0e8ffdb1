using MailCluster.Admin.Outbound.Webhooks;
using MailCluster.Remote.Webhooks;

namespace MailCluster.Frontend.Wiring;

/// <summary>Registers the delivery of webhook events.</summary>
internal static class WebhookServices
{
    public static void AddWebhooks(this IServiceCollection services, WebhookOptions options)
    {
        services.AddSingleton(options).AddSingleton<WebhookClient>().AddSingleton<WebhookSender>();

        // The client needs the resolver, which a node without webhooks should not create at its start.
        services.AddSingleton<Func<WebhookClient>>(static provider => provider.GetRequiredService<WebhookClient>);
        services.AddJobs<WebhookSender>(static sender => [sender.CreateJob()]);
    }
}
