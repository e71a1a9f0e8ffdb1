namespace MailCluster.Remote.Autoconfig;

/// <summary>A mail provider whose IMAP server refuses the account's usual password.</summary>
/// <param name="Domains">The domains of its own addresses.</param>
/// <param name="Zones">Its MX hosts and IMAP servers are below these domains.</param>
internal sealed record KnownProvider(string Name, string ImapHost, string[] Domains, string[] Zones)
{
    public static KnownProvider Gmail { get; } = new(
        "gmail", "imap.gmail.com", ["gmail.com", "googlemail.com"], ["google.com", "googlemail.com", "gmail.com"]);

    public static KnownProvider ICloud { get; } = new(
        "icloud", "imap.mail.me.com", ["icloud.com", "me.com", "mac.com"], ["mail.icloud.com", "mail.me.com"]);

    /// <summary>It takes only OAuth tokens. Its many national domains are recognized by their MX records.</summary>
    public static KnownProvider Microsoft { get; } = new(
        "microsoft", "outlook.office365.com", ["outlook.com", "hotmail.com", "live.com", "msn.com"],
        ["outlook.com", "office365.com", "mx.microsoft"]);

    public static KnownProvider[] All => [Gmail, ICloud, Microsoft];

    /// <param name="domain">In lower case.</param>
    public static KnownProvider? OfDomain(string domain) => Array.Find(All, one => one.Domains.Contains(domain));

    public static KnownProvider? OfHost(string host) => Array.Find(
        All, one => one.Zones.Any(zone => host.EndsWith($".{zone}", StringComparison.OrdinalIgnoreCase)));
}
