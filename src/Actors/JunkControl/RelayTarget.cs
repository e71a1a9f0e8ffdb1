using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using MailCluster.Shared.Text;

namespace MailCluster.Actors.JunkControl;

/// <summary>The TLS that is required of a relay host. The names are stored.</summary>
internal enum RelayTls
{
    Opportunistic,
    Required,
    Verified,
}

/// <param name="Name">A host name with A-labels, or an IP address without brackets.</param>
internal readonly record struct RelayHost(string Name, int Port)
{
    private const int SmtpPort = 25;

    /// <summary>Parses "host" or "host:port". The host may be in brackets, as in a Postfix transport table.</summary>
    public static bool TryParse(string text, out RelayHost host)
    {
        var (name, port) = (text.Trim(), SmtpPort);
        host = default;
        var colon = name.LastIndexOf(':');
        if (colon > 0 && (name[colon - 1] == ']' || name.IndexOf(':', StringComparison.Ordinal) == colon))
        {
            if (!int.TryParse(name.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out port))
            {
                return false;
            }

            name = name[..colon];
        }

        name = name is ['[', .. var inner, ']'] ? inner : name;
        if (IPAddress.TryParse(name, out var address))
        {
            // The parser also reads "10.1" and "010.0.0.1", which mean something else than they seem to.
            host = new(address.ToString(), port);
            return port is > 0 and <= ushort.MaxValue && !name.Contains('[', StringComparison.Ordinal)
                && (address.AddressFamily == AddressFamily.InterNetworkV6 || host.Name == name);
        }

        host = new(DomainName.ToAscii(name), port);
        return port is > 0 and <= ushort.MaxValue && SenderPattern.IsDomain(host.Name);
    }

    public override string ToString() => string.Create(
        CultureInfo.InvariantCulture, $"{(Name.Contains(':', StringComparison.Ordinal) ? $"[{Name}]" : Name)}:{Port}");
}

/// <summary>The servers that receive the mail for the unknown recipients of a hosted domain.</summary>
/// <param name="Hosts">In the order to try them.</param>
/// <param name="IsNamedByHost">The host's administrator chose the servers, so they may have any address.</param>
internal sealed record RelayTarget(ImmutableArray<RelayHost> Hosts, RelayTls Tls, bool IsNamedByHost)
{
    /// <summary>The stored form, such as "tenant Required old.example.test:25".</summary>
    public string Stored => $"{(IsNamedByHost ? "host" : "tenant")} {Tls} {string.Join(' ', Hosts)}";

    /// <summary>
    /// Returns false for a local part that names another domain, as in "ann%far.test". A relay host that trusts this
    /// server would send such mail on, which makes the two an open relay.
    /// </summary>
    public static bool Accepts(ReadOnlySpan<char> localPart) => !localPart.ContainsAny('%', '!', '@');

    public static RelayTarget FromStored(string text)
    {
        var words = text.Split(' ');
        return new(
            [.. words.Skip(2).Select(static word => RelayHost.TryParse(word, out var host) ? host : new(word, 0))],
            Enum.Parse<RelayTls>(words[1]), words[0] == "host");
    }
}
