using System.Collections.Immutable;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Smtp;

namespace MailCluster.Actors.Outbound;

/// <summary>One message for recipients of one domain elsewhere: a transaction with one of its hosts.</summary>
/// <param name="Queue">The domain it goes to, and the tenant who sends.</param>
/// <param name="Sender">The reverse-path as the wire has it; empty: the null one.</param>
/// <param name="Recipients">At least one, at most 100 (RFC 5321 §4.5.3.1.8).</param>
/// <param name="Octets">Size of the body as stored, which begins with our Return-Path: line.</param>
/// <param name="Kind">The body type that the client declared with BODY=.</param>
/// <param name="IsSmtpUtf8">The client declared SMTPUTF8.</param>
/// <param name="RequiresTls">Only over verified TLS, to hosts that offer REQUIRETLS (RFC 8689).</param>
/// <param name="ForwardedBy">As in <see cref="Storage.RemoteCopy"/>.</param>
/// <param name="SubmittedBy">Address of the user who had logged in to send it; null: nobody had.</param>
public sealed record Transfer(
    QueueKey Queue,
    string Sender,
    ImmutableArray<TransferRecipient> Recipients,
    BodyId Body,
    long Octets,
    SmtpBodyKind Kind,
    bool IsSmtpUtf8,
    bool RequiresTls,
    ReturnedPart Return,
    string? EnvelopeId,
    MessageTraits Traits,
    string? ForwardedBy = null,
    string? SubmittedBy = null);

/// <param name="Address">The address as written in SMTP.</param>
/// <param name="OriginalRecipient">As in <see cref="ReportWishes"/>.</param>
public sealed record TransferRecipient(string Address, NotifyOn Notify, string? OriginalRecipient);

/// <summary>What a host elsewhere said, or we instead of it.</summary>
/// <param name="Code">The reply code of SMTP; 0: no host said it.</param>
/// <param name="Status">Enhanced (RFC 3463), such as "5.1.1"; never empty.</param>
/// <param name="Text">One line, without control characters, at most 500 characters.</param>
public sealed record RemoteReply(int Code, string Status, string Text)
{
    /// <summary>
    /// The reply as the server sent it, which need not contain <see cref="Status"/>. Null: it is code, status and
    /// text. Equality ignores it.
    /// </summary>
    internal string? Verbatim { get; init; }

    /// <summary>The server takes no mail from us for now, whatever the message (RFC 5321 §3.8).</summary>
    internal bool AsksForBackoff => Code == 421 || (Code != 0 && Status is "4.3.2" or "4.7.28");

    public bool Equals(RemoteReply? other) =>
        other is not null && Code == other.Code && Status == other.Status && Text == other.Text;

    public override int GetHashCode() => Code;

    public override string ToString() => Code == 0 ? Text
        : Verbatim ?? string.Create(System.Globalization.CultureInfo.InvariantCulture, $"{Code} {Status} {Text}");

    /// <summary>Replaces the status with one of ours. The reply is still quoted as the server sent it.</summary>
    internal RemoteReply WithStatus(string status) => this with { Status = status, Verbatim = ToString() };
}

public enum RecipientFate
{
    /// <summary>The host has the message for this recipient: it is its from now on.</summary>
    Taken,

    /// <summary>Not now (4yz).</summary>
    Deferred,

    /// <summary>Never (5yz).</summary>
    Refused,
}

public sealed record RecipientEnd(RecipientFate Fate, RemoteReply Reply)
{
    /// <summary>The server that answered, if it is not the one that <see cref="TransferEnd.Answered"/> names.</summary>
    internal (string Name, bool PassesReportsOn)? OtherHost { get; init; }
}

/// <summary>How a transfer ended.</summary>
public abstract record TransferEnd
{
    private TransferEnd()
    {
    }

    /// <summary>A host has answered for each recipient, in the order of the transfer.</summary>
    /// <param name="Host">The name of the host that answered.</param>
    /// <param name="PassesReportsOn">It offers DSN: reports of success are its duty (RFC 3461 §5.2.1).</param>
    public sealed record Answered(string Host, ImmutableArray<RecipientEnd> Recipients, bool PassesReportsOn)
        : TransferEnd;

    /// <summary>
    /// No host of the domain could be spoken to, or none takes any mail now: whatever waits for the domain rests.
    /// </summary>
    /// <param name="Host">The host that the reply is about; empty: none was found.</param>
    public sealed record Unreachable(string Host, RemoteReply Reply) : TransferEnd;

    /// <summary>
    /// No host was asked: this node has no connection to spare, or is going down. It says nothing of the hosts.
    /// </summary>
    public sealed record NotTried(RemoteReply Why) : TransferEnd;

    /// <summary>
    /// The domain takes no mail at all: there is no such name (5.1.2), it says so (null MX, 5.1.10), or it leads back
    /// to us (5.4.6).
    /// </summary>
    public sealed record Impossible(string Host, RemoteReply Reply) : TransferEnd;
}

/// <summary>
/// Brings messages to hosts elsewhere: finds them, speaks to them, keeps connections for the next one.
/// </summary>
public interface IRemoteTransport
{
    /// <summary>
    /// Never throws for what the other side, the network or DNS does, and always ends: every step has its time (RFC
    /// 5321 §4.5.3.2). Cancelled before the end of data has been sent, nothing was taken; later it waits for the reply.
    /// </summary>
    /// <exception cref="Storage.StoreUnavailableException">The body cannot be read.</exception>
    /// <exception cref="OperationCanceledException">Nothing was taken.</exception>
    Task<TransferEnd> SendAsync(Transfer transfer, CancellationToken cancellationToken);

    /// <summary>The queue goes by a route of its tenant alone, so its failures say nothing of others.</summary>
    bool HasOwnRoute(QueueKey queue) => false;
}
