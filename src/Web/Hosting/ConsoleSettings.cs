namespace MailCluster.Web.Hosting;

/// <summary>The section "Console" of the configuration.</summary>
/// <param name="LogoFile">Null for the built-in logo.</param>
internal sealed record ConsoleSettings(
    string ProviderName, string? LogoFile, TimeSpan IdleTimeout, TimeSpan SessionLifetime);
