using MailCluster.Admin.Operations;
using MailCluster.Remote.Policy;

namespace MailCluster.Frontend.Options;

/// <summary>How clients secure a connection from outside. Auto follows the listeners.</summary>
internal enum PublicTls
{
    Auto,
    Implicit,
    StartTls,
    None,
}

/// <summary>Where clients reach one protocol from outside. Null means the default.</summary>
internal sealed record PublicServiceOptions(string? HostName = null, int? Port = null, PublicTls Tls = PublicTls.Auto)
{
    internal static PublicServiceOptions Read(OptionReader reader) => new(
        DiscoveryOptions.ReadHostName(reader, "The host name for this protocol. If null, Discovery.HostName."),
        reader.Limit("Port", null, 1, 65535,
            "The port that clients connect to, if a load balancer or a container changes it. If null, the ports of "
            + "the listeners are announced."),
        reader.Choice("Tls", PublicTls.Auto,
            "How clients secure the connection. Auto means StartTls if Port is 25, 110, 143 or 587, and otherwise "
            + "follows the listeners."));
}

/// <summary>The public names and ports that are announced to mail clients and in DNS records.</summary>
internal sealed record DiscoveryOptions
{
    public string? HostName { get; init; }

    public PublicServiceOptions Imap { get; init; } = new();

    public PublicServiceOptions Pop3 { get; init; } = new();

    public PublicServiceOptions Submission { get; init; } = new();

    public PublicServiceOptions Web { get; init; } = new();

    public bool ResolveAliases { get; init; } = true;

    public bool ShowNames { get; init; }

    public StsMode MtaStsMode { get; init; } = StsMode.Testing;

    public TimeSpan MtaStsMaxAge { get; init; } = TimeSpan.FromDays(7);

    internal static DiscoveryOptions Read(OptionReader reader)
    {
        var preset = new DiscoveryOptions();
        return new()
        {
            HostName = ReadHostName(reader,
                "The host name that mail clients connect to. If null, it is the first of Outbound.Exchangers, or "
                + "else Outbound.HostName or Node.Name."),
            Imap = reader.Section("Imap", "The public address of IMAP.", PublicServiceOptions.Read),
            Pop3 = reader.Section("Pop3", "The public address of POP3.", PublicServiceOptions.Read),
            Submission = reader.Section(
                "Submission", "The public address of SMTP submission.", PublicServiceOptions.Read),
            Web = reader.Section("Web", "The public address of the web listener.", static web =>
                new PublicServiceOptions(
                    ReadHostName(web,
                        "The name that the CNAME records of hosted domains point to. If null, Discovery.HostName."),
                    web.Number("Port", 443, 1, 65535,
                        "The public HTTPS port, for links and SRV records. Clients look only at 443 by themselves."))),
            ResolveAliases = reader.Flag("ResolveAliases", preset.ResolveAliases,
                "Gives a client that asks for an alias the login name of the alias's user. Anybody can ask, so turn "
                + "it off if that must stay private."),
            ShowNames = reader.Flag("ShowNames", preset.ShowNames,
                "Gives the user's full name to a client that asks for the settings of an address. Anybody can ask, "
                + "and so can learn the name and that the user exists."),
            MtaStsMode = reader.Choice("MtaStsMode", preset.MtaStsMode,
                "The mode of the MTA-STS policy of domains that have none of their own. With Enforce, senders deliver "
                + "only if the MX host has a valid certificate."),
            MtaStsMaxAge = reader.Duration(
                "MtaStsMaxAge", preset.MtaStsMaxAge, TimeSpan.FromMinutes(1), TimeSpan.FromDays(365),
                "How long senders cache an MTA-STS policy."),
        };
    }

    internal static string? ReadHostName(OptionReader reader, string why)
    {
        var name = reader.OptionalText("HostName", why)?.Trim().TrimEnd('.');
        if (name is not null && MailAddressText.DomainFault(name) is not null)
        {
            reader.Fault("HostName", "a host name without a scheme or port, such as \"mail.example.org\"");
        }

        return name;
    }
}
