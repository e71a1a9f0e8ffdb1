using MailCluster.Remote.Webhooks;

namespace MailCluster.Frontend.Options;

/// <summary>Reads the section "Webhooks".</summary>
internal static class WebhookSettings
{
    public static WebhookOptions Read(OptionReader reader) => new()
    {
        AllowedNetworks = reader.Networks("AllowedNetworks", [],
            "The internal networks that the webhooks of tenants may reach. The host's webhooks reach any address."),
        DeniedNetworks = reader.Networks("DeniedNetworks", [],
            "The public networks that the webhooks of tenants may not reach, such as those of your other servers."),
        Timeout = reader.Duration("Timeout", new WebhookOptions().Timeout, TimeSpan.FromSeconds(1),
            TimeSpan.FromMinutes(1), "How long a server has to answer one event."),
    };
}
