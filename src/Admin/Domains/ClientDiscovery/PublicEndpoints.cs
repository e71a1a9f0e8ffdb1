using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using MailCluster.Remote.Policy;
using MailCluster.Shared.Accounts;

namespace MailCluster.Admin.Domains.ClientDiscovery;

internal enum ClientProtocol
{
    Imap,
    Pop3,
    Smtp,
}

/// <summary>In the order of preference (RFC 8314 §3).</summary>
internal enum ClientTls
{
    Implicit,
    StartTls,
    None,
}

/// <param name="HostName">With A-labels.</param>
internal sealed record ClientServer(ClientProtocol Protocol, string HostName, int Port, ClientTls Tls);

/// <summary>Where clients and other servers reach this host from outside. All names have A-labels.</summary>
/// <param name="Servers">By protocol, and then the preferred one first.</param>
/// <param name="WebHostName">Null if there is no web listener.</param>
/// <param name="Exchangers">The names in the MX records of hosted domains.</param>
internal sealed record PublicEndpoints(
    ImmutableArray<ClientServer> Servers, string? WebHostName, int WebPort, ImmutableArray<string> Exchangers,
    StsMode DefaultStsMode, TimeSpan StsMaxAge)
{
    /// <summary>The names for which the host needs a certificate.</summary>
    public IEnumerable<string> HostNames => Exchangers.Concat(Servers.Select(static server => server.HostName))
        .Append(WebHostName).OfType<string>().Distinct();

    /// <summary>The scheme and authority of the web listener, without a slash at the end.</summary>
    public string? WebOrigin => WebHostName is null ? null
        : WebPort == 443 ? $"https://{WebHostName}" : FormattableString.Invariant($"https://{WebHostName}:{WebPort}");

    /// <summary>Names of the host that are not announced to clients.</summary>
    public ImmutableArray<string> OtherNames { get; init; } = [];

    /// <summary>Whether a client that asks for an alias is told the login name of its user.</summary>
    public bool ResolvesAliases { get; init; }

    /// <summary>Whether a client that has not logged in is told a user's full name.</summary>
    public bool ShowsNames { get; init; }

    /// <summary>Whether the web listener serves CalDAV and CardDAV.</summary>
    public bool ServesDav { get; init; }

    /// <summary>The URL from which CalDAV and CardDAV clients find a user's collections, or null.</summary>
    public string? DavUrl => ServesDav && WebOrigin is { } origin ? $"{origin}/dav/" : null;

    public bool ServesJmap { get; init; }

    /// <summary>The URL of the JMAP session, or null if JMAP is off.</summary>
    public string? JmapUrl => ServesJmap && WebOrigin is { } origin ? $"{origin}/.well-known/jmap" : null;

    /// <summary>Leaves out the services that are turned off.</summary>
    public PublicEndpoints Without(UserSwitches off) => this with
    {
        Servers = Servers.RemoveAll(server => off.HasFlag(server.Protocol switch
        {
            ClientProtocol.Imap => UserSwitches.Imap,
            ClientProtocol.Pop3 => UserSwitches.Pop3,
            _ => UserSwitches.Smtp,
        })),
        ServesDav = ServesDav && !off.HasFlag(UserSwitches.Dav),
        ServesJmap = ServesJmap && !off.HasFlag(UserSwitches.Jmap),
    };

    /// <summary>True for one of the host's names, and for the domains above them except the top-level one.</summary>
    public bool IsProviders(string name) => HostNames.Concat(OtherNames).Any(own =>
        own.Equals(name, StringComparison.OrdinalIgnoreCase)
        || (name.Contains('.') && own.EndsWith($".{name}", StringComparison.OrdinalIgnoreCase)));

    /// <summary>Escapes a path segment. It may contain "@" (RFC 3986 §3.3), which keeps addresses readable.</summary>
    public static string Segment(string text) =>
        Uri.EscapeDataString(text).Replace("%40", "@", StringComparison.Ordinal);

    /// <param name="chosenMode">The domain's own mode, or null.</param>
    public HostedStsPolicy StsPolicyOf(string? chosenMode) => new(new(
        Enum.TryParse<StsMode>(chosenMode, ignoreCase: true, out var mode) ? mode : DefaultStsMode, StsMaxAge,
        Exchangers));
}

/// <summary>The MTA-STS policy of a hosted domain.</summary>
internal sealed record HostedStsPolicy(StsPolicy Policy)
{
    /// <summary>The policy file (RFC 8461 §3.2).</summary>
    public string Text => Policy.ToText().ReplaceLineEndings("\r\n") + "\r\n";

    /// <summary>The id for the TXT record. It changes with the policy and is the same on all nodes.</summary>
    public string Id => Convert.ToHexStringLower(SHA256.HashData(Encoding.ASCII.GetBytes(Text)).AsSpan(0, 8));
}
