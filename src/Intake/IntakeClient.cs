using System.Diagnostics;
using System.Net;
using MailCluster.Actors.Outbound;
using MailCluster.Intake.JunkControl;
using MailCluster.Remote.Dns;
using MailCluster.Remote.Routing;
using MailCluster.Shared;
using MailCluster.Shared.Mime;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Smtp;

namespace MailCluster.Intake;

/// <summary>A client that hands in mail, and what the intake keeps between its messages.</summary>
/// <param name="IsListed">True for an SMTP client that the setting RelayFrom lists.</param>
internal sealed record IntakeClient(IPEndPoint Endpoint, bool IsListed, IIntakeListener Listener)
{
    /// <summary>The current message is for a domain whose declared gateway the client is.</summary>
    public bool IsGateway { get; set; }

    /// <summary>The client is in RelayFrom, and is the declared gateway of some domain.</summary>
    public bool IsSharedRelay { get; set; }

    /// <summary>The client needs no login, and answers as the host. A gateway only passes on others' mail.</summary>
    public bool IsInRelayFrom => IsListed && !IsGateway;

    /// <summary>The client's IP address as text.</summary>
    public string Source { get; } = SpecialNetworks.Plain(Endpoint.Address).ToString();

    /// <inheritdoc cref="Submission.FilesCopyIn"/>
    public AccountId? FilesCopyIn { get; init; }

    /// <summary>The user's sender addresses are checked even if the mail stays in the tenant.</summary>
    public bool NeedsOwnAddresses { get; init; }

    /// <inheritdoc cref="SubmissionFilter.DropsDeliveryFields"/>
    public bool DropsDeliveryFields { get; init; }

    /// <summary>Filters the header of the message that is arriving. Null if that comes from another server.</summary>
    public SubmissionFilter? SubmissionFilter { get; set; }

    /// <summary>The sending settings for the current message. Null without a login.</summary>
    public SubmissionPolicy? Sending { get; set; }

    /// <summary>Null until the incoming policy concerns one of the client's recipients.</summary>
    public IncomingClient? Checks { get; set; }

    /// <summary>The reverse DNS lookup of the client. Null until an inspector needs it.</summary>
    public Task<ClientName>? Name { get; set; }

    public SendingParty PartyOf(SaslIdentity? user) =>
        new(Listener.IsGateway ? null : user, IsInRelayFrom) { Login = user, RelayClient = Endpoint.Address };
}

/// <summary>A fully received message with resolved recipients. The protocol disposes of its body.</summary>
/// <param name="HasInvitation">True if it has a calendar part, and the host applies those.</param>
internal sealed record Arrival(
    IntakeClient Client, SmtpTransaction Envelope, BodySpool Body, bool HasInvitation, SmtpTls? Tls, string? Mechanism,
    ActivityContext Span)
{
    public bool IsUntrusted => Envelope.User is null && !Client.IsInRelayFrom;
}
