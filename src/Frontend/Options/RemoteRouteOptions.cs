using System.Collections.Immutable;
using MailCluster.Shared.Text;

namespace MailCluster.Frontend.Options;

/// <summary>What a host of a route has to show before it gets mail.</summary>
public enum RouteTls
{
    /// <summary>A valid certificate where a password goes, else TLS when the host offers it.</summary>
    Automatic,

    /// <summary>In the clear.</summary>
    None,

    /// <summary>TLS with any certificate.</summary>
    Required,

    /// <summary>TLS with a valid certificate for the host's name.</summary>
    Verified,
}

/// <summary>Hosts that take mail of some domains instead of those that DNS names.</summary>
/// <param name="Tenant">By name; null: everybody's mail.</param>
/// <param name="Hosts">A name or address and a port; none: as DNS says.</param>
public sealed record RemoteRouteOptions(
    string Domain, string? Tenant, ImmutableArray<(string Host, int Port)> Hosts, RouteTls Tls, string? User,
    string? PasswordFile)
{
    /// <summary>TLS comes before the greeting there (RFC 8314 §3.3).</summary>
    public const int TlsPort = 465;

    private const int SmtpPort = 25;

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
                + "read it."));
        if (route.User is null != route.PasswordFile is null)
        {
            reader.Fault("PasswordFile", "User and PasswordFile must be set together");
        }

        return route;
    }
}
