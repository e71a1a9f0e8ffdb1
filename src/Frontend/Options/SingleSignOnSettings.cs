using MailCluster.Remote.OpenId;

namespace MailCluster.Frontend.Options;

/// <summary>Reads the section "SingleSignOn".</summary>
internal static class SingleSignOnSettings
{
    public static ProviderOptions Preset { get; } = new() { Timeout = TimeSpan.FromSeconds(10) };

    public static ProviderOptions Read(OptionReader reader) => new()
    {
        AllowedNetworks = reader.Networks("AllowedNetworks", [],
            "The internal networks in which the login providers of tenants may be. The host's may be anywhere."),
        DeniedNetworks = reader.Networks("DeniedNetworks", [],
            "The public networks in which they may not be, besides those of Webhooks.DeniedNetworks."),
        Timeout = reader.Duration("Timeout", Preset.Timeout, TimeSpan.FromSeconds(1), TimeSpan.FromMinutes(1),
            "How long a provider has to answer one request."),
    };
}
