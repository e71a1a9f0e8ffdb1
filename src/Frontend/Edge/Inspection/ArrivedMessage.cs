using System.Net;
using MailCluster.Remote;
using MailCluster.Remote.Dns;
using MailCluster.Shared.Smtp;

namespace MailCluster.Frontend.Edge.Inspection;

/// <summary>A message between its last octet and its commit, with the changes of the inspectors before.</summary>
/// <param name="Client">The sending host, behind a proxy the one that the PROXY header names.</param>
/// <param name="Tls">Null: it came in the clear.</param>
/// <param name="Envelope">HELO, sender, recipients, and the user who logged in.</param>
/// <param name="QueueId">The message's id in our 250, in Received: and in the log.</param>
/// <param name="Octets">
/// From the client's first header field on, without the fields that this node puts before it; can be read until the
/// verdict.
/// </param>
internal sealed record ArrivedMessage(
    IPEndPoint Client, SmtpTls? Tls, SmtpTransaction Envelope, string QueueId, IOctets Octets)
{
    /// <summary>Where an inspector writes another body; <see cref="Octets"/> cannot be read behind that.</summary>
    public required RewrittenBody NewBody { get; init; }

    /// <summary>What RCPT would say to one more recipient.</summary>
    public required Func<SmtpPath, ValueTask<RecipientVerdict>> ResolveAsync { get; init; }

    /// <summary>Looks up the client's host name, once for each connection.</summary>
    public required Func<Task<ClientName>> FindClientNameAsync { get; init; }

    /// <summary>Neither a user who logged in nor a host of ours has brought it.</summary>
    public bool IsFromStranger { get; init; }

    /// <summary>By which the envelope's user logged in, such as PLAIN; null: nobody has.</summary>
    public string? Mechanism { get; init; }
}
