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
            "\"relay.example.com:587\", tried in this order; without a port 25, and on port 465 TLS comes first. None: as DNS says, "
                + "which makes an exception of a wider route."))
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
                reader.Fault("Hosts", "names or addresses, each with a port or without: \"relay.example.com:587\"");
            }
        }

        var route = new RemoteRouteOptions(
            reader.Text("Domain", "*",
                "\"example.com\", \"*.example.com\" for all names below it, or \"*\" for every domain; the most special one counts."),
            reader.OptionalText("Tenant", "Only mail of this customer; null: everybody's."),
            hosts.ToImmutable(),
            reader.Choice("Tls", RouteTls.Automatic,
                "Automatic asks for a valid certificate where a password goes and else takes what the host offers; None, Required (any "
                    + "certificate) and Verified say it."),
            reader.OptionalText("User", "The login at these hosts; null: none."),
            reader.OptionalText("PasswordFile", "Its password, in a file of one line that only the program's user can read."));
        if (route.User is null != route.PasswordFile is null)
        {
            reader.Fault("PasswordFile", "given together with User");
        }

        return route;
    }
}
