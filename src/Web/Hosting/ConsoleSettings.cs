namespace MailCluster.Web.Hosting;

/// <summary>The section "Console" of the configuration.</summary>
/// <param name="LogoFile">Null for the built-in logo.</param>
internal sealed record ConsoleSettings(string ProviderName, string? LogoFile)
{
    /// <summary>The only address to which a ticket is sent. Null if the host has no webmail.</summary>
    public string? WebmailUrl { get; init; }

    /// <summary>Webmail sends a browser without a session to the console's login.</summary>
    public bool IsWebmailLogin { get; init; }
}
