using System.Collections.Immutable;
using System.Net;
using MailCluster.Actors.Outbound;
using MailCluster.Remote.Dns;
using MailCluster.Remote.Routing;

namespace MailCluster.Frontend.Options;

/// <summary>Mail for other hosts.</summary>
public sealed record RemoteMailOptions
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan Day = TimeSpan.FromDays(1);

    /// <summary>Off: what is accepted for other hosts waits.</summary>
    public bool IsOn => Queue.IsOn;

    /// <summary>Null: the node's name.</summary>
    public string? HostName { get; init; }

    /// <summary>Empty: <see cref="HostName"/>.</summary>
    public ImmutableArray<string> Exchangers { get; init; } = [];

    public required OutboundOptions Queue { get; init; }

    /// <summary>Empty: the system's.</summary>
    public ImmutableArray<IPEndPoint> Resolvers { get; init; } = [];

    public DnsTrust ResolverTrust { get; init; }

    public ImmutableArray<RemoteRouteOptions> Routes { get; init; } = [];

    public ImmutableArray<IPNetwork> AllowedNetworks { get; init; } = [];

    public FamilyOrder Families { get; init; }

    public int Port { get; init; } = 25;

    /// <summary>PEM; null: the system's authorities alone.</summary>
    public string? AuthorityFile { get; init; }

    public bool UsesMtaSts { get; init; } = true;

    public bool UsesDane { get; init; } = true;

    internal static RemoteMailOptions Read(OptionReader reader) => new()
    {
        Queue = ReadQueue(reader),
        HostName = reader.OptionalText("HostName",
            "What the node calls itself to other hosts; it should lead to its address, and its address back to it. null: Node.Name."),
        Exchangers = reader.Texts("Exchangers", [],
            "What MX records of your domains should name, for `mailcluster domain dns`. None: HostName."),
        Resolvers = ReadResolvers(reader),
        ResolverTrust = reader.Choice("ResolverTrust", DnsTrust.Loopback,
            "Whose word counts that an answer of DNS is genuine, which DANE needs: resolvers on this machine (Loopback), all (Always: they "
                + "validate, and nobody else can write on the way to them) or none (Never)."),
        Routes = reader.Sections("Routes", "[]",
            "Smart hosts and exceptions: where mail of a domain or a customer goes instead of where DNS says.",
            [], RemoteRouteOptions.Read),
        AllowedNetworks = reader.Networks("AllowedNetworks", [],
            "Networks to which mail goes although no host of the internet is there, such as \"10.0.0.0/8\". None by default: whoever has "
                + "a domain could have the node speak to its neighbours. Routes may name any host."),
        Families = reader.Choice("AddressFamilies", FamilyOrder.V6First,
            "Which addresses of a host are tried: those of IPv6 and IPv4 in turn (V6First, V4First), or one kind alone (V4Only, V6Only), "
                + "as where the other has no PTR record."),
        Port = reader.Number("Port", 25, 1, 65535,
            "Where hosts that DNS names are spoken to; another one in closed networks and tests only."),
        AuthorityFile = reader.OptionalText("AuthorityFile",
            "Certificates (PEM) of authorities that are trusted besides the system's."),
        UsesMtaSts = reader.Flag("MtaSts", true, "Policies of other domains that ask for TLS are heeded (RFC 8461)."),
        UsesDane = reader.Flag("Dane", true, "So are certificates that a domain has put into a signed zone (RFC 7672)."),
    };

    private static OutboundOptions ReadQueue(OptionReader reader)
    {
        var preset = new OutboundOptions();
        var options = new OutboundOptions
        {
            IsOn = reader.Flag("Enabled", false,
                "Mail is sent to other hosts. Until then it is accepted from users and waits; `mailcluster queue why` says so."),
            MinBackoff = reader.Duration("RetryAfter", preset.MinBackoff, TimeSpan.FromSeconds(1), Day,
                "After the first attempt that failed; doubles with each further one. 5 minutes: most hosts that put a stranger off take "
                    + "him then."),
            MaxBackoff = reader.Duration("MaxRetryAfter", preset.MaxBackoff, TimeSpan.FromSeconds(1), Day,
                "Where the doubling ends (RFC 5321 §4.5.4.1: every two or three hours)."),
            Lifetime = reader.Duration("MaxAge", preset.Lifetime, TimeSpan.FromSeconds(1), TimeSpan.FromDays(30),
                "After it a failed attempt is the last one and the message goes back (RFC 5321 §4.5.4.1: 4 to 5 days)."),
            DelayNotice = reader.Duration("DelayNotice", preset.DelayNotice, TimeSpan.Zero, TimeSpan.FromDays(30),
                "After it the sender hears, once, that his message is late; 0: never."),
            TransfersPerDomain = reader.Number("MaxConnectionsPerDomain", preset.TransfersPerDomain, 1, 1000,
                "Messages sent to one domain at once, over all nodes; it begins with 2 and grows with each success."),
            MessagesPerDomainAndMinute = reader.Limit(
                "MaxMessagesPerDomainAndMinute", null, 1, int.MaxValue, "Over all nodes; null: as many as its hosts take.") ?? 0,
            MessagesPerTenantAndMinute = reader.Limit(
                "MaxMessagesPerTenantAndMinute", null, 1, int.MaxValue,
                "Over all nodes; each domain that a message goes to counts, and what exceeds it leaves later. null: no limit.") ?? 0,
            RecipientsPerUserAndHour = reader.Limit(
                "MaxRecipientsPerUserAndHour", preset.RecipientsPerUserAndHour, 1, int.MaxValue,
                "Recipients at other hosts that one user may send to in a clock hour; further ones are held until an operator looks: whoever "
                    + "has stolen a password sends to thousands.") ?? 0,
            RecipientsPerUserAndDay = reader.Limit(
                "MaxRecipientsPerUserAndDay", preset.RecipientsPerUserAndDay, 1, int.MaxValue, "The same in 24 hours.")
                ?? 0,
        };
        if (options.MaxBackoff < options.MinBackoff)
        {
            reader.Fault("MaxRetryAfter", $"at least RetryAfter, which is {OptionText.Write(options.MinBackoff)}");
        }

        if (options.Lifetime < Day)
        {
            reader.Advise("MaxAge", "RFC 5321 §4.5.4.1 asks at least 4 to 5 days");
        }

        if (options.MinBackoff < Minute)
        {
            reader.Advise("RetryAfter", "many hosts take a stranger after some minutes only");
        }

        return options;
    }

    private static ImmutableArray<IPEndPoint> ReadResolvers(OptionReader reader)
    {
        const int dnsPort = 53;
        var resolvers = ImmutableArray.CreateBuilder<IPEndPoint>();
        foreach (var text in reader.Texts("Resolvers", [],
            "Addresses of DNS servers, each with a port or without: \"127.0.0.1\", \"[::1]:5353\". None: the system's."))
        {
            if (IPEndPoint.TryParse(text, out var server))
            {
                resolvers.Add(server.Port == 0 ? new IPEndPoint(server.Address, dnsPort) : server);
            }
            else
            {
                reader.Fault("Resolvers", "addresses, each with a port or without: \"127.0.0.1\", \"[::1]:5353\"");
            }
        }

        return resolvers.ToImmutable();
    }
}
