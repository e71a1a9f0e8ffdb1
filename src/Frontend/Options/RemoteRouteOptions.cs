using System.Collections.Immutable;
using MailCluster.Shared.Text;

namespace MailCluster.Frontend.Options;

/// <summary>The TLS policy for the hosts of a route.</summary>
public enum RouteTls
{
    /// <summary>Requires a valid certificate if a password is sent, and otherwise uses opportunistic TLS.</summary>
    Automatic,

    /// <summary>Never uses TLS.</summary>
    None,

    /// <summary>TLS with any certificate.</summary>
    Required,

    /// <summary>TLS with a valid certificate for the host's name.</summary>
    Verified,
}

/// <summary>A route that sends mail for some domains to fixed hosts instead of their MX hosts.</summary>
/// <param name="Tenant">The name of the tenant whose mail uses the route; null for all tenants.</param>
/// <param name="Hosts">The smart hosts. If empty, the MX records are used.</param>
public sealed record RemoteRouteOptions(
    string Domain, string? Tenant, ImmutableArray<(string Host, int Port)> Hosts, RouteTls Tls, string? User,
    string? PasswordFile)
{
    /// <summary>The port that uses implicit TLS (RFC 8314 §3.3).</summary>
    public const int TlsPort = 465;

    private const int SmtpPort = 25;

    public string? OAuthFile { get; init; }

    internal static RemoteRouteOptions Read(OptionReader reader)
    {
        var hosts = ImmutableArray.CreateBuilder<(string, int)>();
        foreach (var text in reader.Texts("Hosts", [],
            "The smart hosts to try, in order, such as \"relay.example.com:587\". The default port is 25, and port 465 "
            + "uses implicit TLS. An empty list means normal MX delivery, which exempts a domain from a broader "
            + "route."))
        {
            if (HostAndPort.TryParse(text, out var host, out var port))
            {
                hosts.Add((host, port));
            }
            else if (!text.Contains(' ', StringComparison.Ordinal) && text.Count(static c => c == ':') != 1)
            {
                hosts.Add((text.Trim('[', ']'), SmtpPort));
            }
            else
            {
                reader.Fault("Hosts",
                    "host names or IP addresses, each with an optional port: \"relay.example.com:587\"");
            }
        }

        var route = new RemoteRouteOptions(
            reader.Text("Domain", "*",
                "The recipient domains that use this route: \"example.com\", \"*.example.com\" for its subdomains, or "
                + "\"*\" for all domains. The most specific match wins."),
            reader.OptionalText("Tenant",
                "Restricts the route to mail from this tenant. If null, it applies to all tenants."),
            hosts.ToImmutable(),
            reader.Choice("Tls", RouteTls.Automatic,
                "Automatic requires a valid certificate if the route has a password, and otherwise uses opportunistic "
                + "TLS. None never uses TLS. Required needs TLS but accepts any certificate. Verified needs a valid "
                + "certificate for the host's name."),
            reader.OptionalText("User",
                "The user name for SMTP AUTH at these hosts. If null, the node does not authenticate."),
            reader.OptionalText("PasswordFile",
                "A file with the password of User on one line. Only the account that runs the node should be able to "
                + "read it."))
        {
            OAuthFile = reader.OptionalText("OAuthFile",
                "A JSON file with an OAuth client, which User logs in with instead of a password. Microsoft 365 and "
                + "Gmail need it. Only the account that runs the node should be able to read it."),
        };
        if (route is { OAuthFile: not null } and ({ User: null } or { PasswordFile: not null }))
        {
            reader.Fault("OAuthFile", "OAuthFile needs User, and cannot be combined with PasswordFile");
        }
        else if (route.OAuthFile is null && route.User is null != route.PasswordFile is null)
        {
            reader.Fault("PasswordFile", "User and PasswordFile must be set together");
        }

        return route;
    }
}
