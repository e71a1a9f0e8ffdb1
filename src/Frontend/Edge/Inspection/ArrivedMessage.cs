using System.Net;
using MailCluster.Remote;
using MailCluster.Remote.Dns;
using MailCluster.Shared.Smtp;

namespace MailCluster.Frontend.Edge.Inspection;

/// <summary>
/// A fully received message that is not committed yet. It includes the changes of earlier inspectors.
/// </summary>
/// <param name="Client">The client's address. Behind a proxy, it comes from the PROXY header.</param>
/// <param name="Tls">Null if the message arrived without TLS.</param>
/// <param name="Envelope">The HELO name, sender, recipients and authenticated user.</param>
/// <param name="QueueId">The message's id in the 250 reply, the Received header and the log.</param>
/// <param name="Octets">
/// The message without the trace headers that this node prepends. It is readable until the inspector returns.
/// </param>
internal sealed record ArrivedMessage(
    IPEndPoint Client, SmtpTls? Tls, SmtpTransaction Envelope, string QueueId, IOctets Octets)
{
    /// <summary>Receives a replacement body. Once it is written to, <see cref="Octets"/> cannot be read.</summary>
    public required RewrittenBody NewBody { get; init; }

    /// <summary>Set if the message has a calendar part.</summary>
    public InvitationAuthor? Invitation { get; init; }

    /// <summary>Resolves an additional recipient as RCPT would.</summary>
    public required Func<SmtpPath, ValueTask<RecipientVerdict>> ResolveAsync { get; init; }

    /// <summary>Looks up the client's host name, once for each connection.</summary>
    public required Func<Task<ClientName>> FindClientNameAsync { get; init; }

    /// <summary>True if the client is neither authenticated nor listed in RelayFrom.</summary>
    public bool IsFromUntrustedClient { get; init; }

    /// <summary>True if the client is listed in RelayFrom.</summary>
    public bool IsFromHost { get; init; }

    /// <summary>Shared by all inspectors of the message.</summary>
    public MessageFindings Findings { get; } = new();

    /// <summary>The SASL mechanism that the user logged in with, such as PLAIN; null without a login.</summary>
    public string? Mechanism { get; init; }
}
