using System.Collections.Immutable;
using System.Net;
using MailCluster.Frontend.Edge.Accept;
using MailCluster.Frontend.Edge.Sessions;
using MailCluster.Frontend.Options;
using MailCluster.Intake;
using MailCluster.Intake.Inspection;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Pop3;
using MailCluster.Shared.Smtp;

namespace MailCluster.Frontend.Edge;

/// <summary>The protocol-independent settings of a listener.</summary>
/// <param name="Slots">
/// The connection slots on this node (OXSMTP-EV-15). All POP3 listeners share one instance, as do all IMAP listeners.
/// </param>
internal sealed record BindingEdge(
    string Name,
    string Protocol,
    ImmutableArray<IPEndPoint> Endpoints,
    BindingTls Tls,
    ImmutableArray<IPNetwork> ProxyProtocolFrom,
    TimeSpan? ConnectionTimeout,
    TimeSpan InactivityTimeout,
    ConnectionSlots Slots)
{
    /// <summary>
    /// The key under which per-client limits are counted. Listeners with the same scope share their counts.
    /// </summary>
    public string Scope { get; init; } = Name;

    /// <summary>Which client addresses may connect, and their limits.</summary>
    public SourceRules Sources { get; init; } = SourceRules.Everybody;

    /// <summary>True if new connections are refused while disk space or memory is low (OXSMTP-EV-12).</summary>
    public bool RefusesWhenShort { get; init; }

    /// <summary>True for a gateway listener. Its clients are the first to be rejected under overload.</summary>
    public bool IsGateway { get; init; }

    /// <summary>Null unless message data extends <see cref="ConnectionTimeout"/>.</summary>
    public UploadTime? Upload { get; init; }

    public bool IsProxy(IPAddress peer)
    {
        if (ProxyProtocolFrom.IsEmpty)
        {
            return false;
        }

        var address = peer.IsIPv4MappedToIPv6 ? peer.MapToIPv4() : peer;
        return ProxyProtocolFrom.Any(range => range.Contains(address));
    }
}

/// <summary>A listener together with its protocol settings.</summary>
internal abstract record MailBinding(BindingEdge Edge)
{
    /// <summary>Creates the protocol driver for a connection. With implicit TLS, call it after the handshake.</summary>
    public abstract IProtocolDriver Open(ISessionTurns turns, EdgeServices services);
}

/// <summary>An SMTP listener.</summary>
/// <param name="MaxAcknowledgementDelay">
/// How long the 250 for a durably stored message may wait for delivery (OXSMTP-EV-18).
/// </param>
internal sealed record SmtpBinding(
    BindingEdge Edge, SessionRules<SmtpSessionOptions> Rules, TimeSpan MaxAcknowledgementDelay)
    : MailBinding(Edge), IIntakeListener
{
    public SmtpSessionOptions Session => Rules.Usual;

    /// <summary>The inspectors that check each message before it is accepted, in order.</summary>
    public ImmutableArray<IMessageInspector> Inspectors { get; init; } = [];

    /// <summary>Our authserv-id, or null if the listener does not check senders.</summary>
    public string? AuthservId { get; init; }

    /// <summary>Our authserv-id. Authentication-Results fields that use it are removed from all mail.</summary>
    public string? ResultsName { get => field ?? AuthservId; init; }

    /// <summary>The clients that may relay to any domain without authentication.</summary>
    public ImmutableArray<IPNetwork> RelayFrom { get; init; } = [];

    string IIntakeListener.HostName => Session.HostName;

    bool IIntakeListener.IsGateway => Session.Role == SmtpRole.Gateway;

    bool IIntakeListener.ChecksSenders => AuthservId is not null;

    public MessageRateLimit MessageRate => new(Edge.Scope, RateCounting, Edge.Sources.MessagesPerMinute);

    private RateCounting RateCounting => Edge.Sources.MessageRateSource switch
    {
        MessageRateSource.All => RateCounting.AllTogether,
        MessageRateSource.User => RateCounting.PerUser,
        _ => RateCounting.PerAddress,
    };

    public bool MayRelay(IPAddress client)
    {
        if (RelayFrom.IsEmpty)
        {
            return false;
        }

        var address = client.IsIPv4MappedToIPv6 ? client.MapToIPv4() : client;
        return RelayFrom.Any(range => range.Contains(address));
    }

    public override IProtocolDriver Open(ISessionTurns turns, EdgeServices services)
    {
        var connection = turns.Connection;
        var rules = Rules.Current(services, Session.AllowedUsers);
        SmtpTls? tls = null;
        if (connection.Tls is { } facts)
        {
            tls = new SmtpTls(facts.Protocol, facts.CipherSuite, connection.BindingFor(Session.AuthMechanisms));
        }

        var client = new SmtpConnection(EdgeText.Of(connection.Remote.Address), tls);
        var session = new SmtpSession(rules, client with { IsTrusted = connection.IsTrusted });
        return new SmtpDriver(turns, session, this, services);
    }
}

/// <param name="MaxConnectionsPerUser">The limit across all listeners and nodes; null means no limit.</param>
internal sealed record ImapBinding(
    BindingEdge Edge,
    SessionRules<ImapSessionOptions> Rules,
    TimeSpan PreAuthenticatedTimeout,
    TimeSpan AuthenticatedTimeout,
    int? MaxConnectionsPerUser) : MailBinding(Edge)
{
    public ImapSessionOptions Session => Rules.Usual;

    public override IProtocolDriver Open(ISessionTurns turns, EdgeServices services)
    {
        var connection = turns.Connection;
        var session = new ImapSession(
            Rules.Current(services),
            isTlsActive: connection.Tls is not null,
            connection.BindingFor(Session.Mechanisms))
        {
            Doors = services.Doors.Use.Offer,
        };
        return new ImapDriver(turns, session, this, services);
    }
}

/// <param name="MaxConnectionsPerUser">The limit across all listeners and nodes; null means no limit.</param>
internal sealed record Pop3Binding(
    BindingEdge Edge,
    SessionRules<Pop3SessionOptions> Rules,
    TimeSpan PreAuthenticatedTimeout,
    TimeSpan AuthenticatedTimeout,
    int? MaxConnectionsPerUser) : MailBinding(Edge)
{
    public Pop3SessionOptions Session => Rules.Usual;

    public override IProtocolDriver Open(ISessionTurns turns, EdgeServices services)
    {
        var connection = turns.Connection;
        var session = new Pop3Session(
            Rules.Current(services),
            isTlsActive: connection.Tls is not null,
            connection.BindingFor(Session.Mechanisms))
        {
            Doors = services.Doors.Use.Offer,
            MayForward = connection.IsTrusted,
        };
        return new Pop3Driver(turns, session, this, services);
    }
}
