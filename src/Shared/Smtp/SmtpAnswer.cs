using System.Collections.Immutable;
using MailCluster.Shared.Sasl;

namespace MailCluster.Shared.Smtp;

/// <summary>The result of looking up a recipient address.</summary>
public abstract record RecipientVerdict
{
    private RecipientVerdict()
    {
    }

    /// <summary>The address resolves to at least one local mailbox or permitted remote address.</summary>
    public sealed record Local(ImmutableArray<MailboxId> Mailboxes) : RecipientVerdict
    {
        public ImmutableArray<RemoteTarget> Elsewhere { get; init; } = [];

        /// <summary>Null unless an alias leads into another tenant or to an address with a tag.</summary>
        internal AliasResult? Expansion { get; init; }
    }

    /// <summary>The domain is hosted here, but the user does not exist (550 5.1.1).</summary>
    public sealed record Unknown : RecipientVerdict;

    /// <summary>The domain is not hosted here, and the client is not allowed to relay (550 5.7.1).</summary>
    public sealed record NotLocal : RecipientVerdict;

    /// <summary>
    /// The user may send to remote domains, but not with this envelope sender (550 5.7.1, RFC 6409 §6.1).
    /// </summary>
    public sealed record ForeignSender : RecipientVerdict;

    /// <summary>Sending is turned off for the user who has logged in: 550 5.7.1.</summary>
    internal sealed record SendingOff : RecipientVerdict;

    /// <summary>The user is suspended: 550 5.2.1.</summary>
    public sealed record Disabled : RecipientVerdict;

    /// <summary>The mailbox is over quota. The reply is 452 4.2.2, or 552 5.2.2 if the failure is permanent.</summary>
    public sealed record OverQuota(bool IsPermanent) : RecipientVerdict;

    /// <summary>The store is unavailable (451 4.3.0).</summary>
    public sealed record Unavailable : RecipientVerdict;

    /// <summary>A policy refuses the recipient with its own 4yz or 5yz reply.</summary>
    internal sealed record Refused(SmtpReply Reply) : RecipientVerdict;
}

/// <summary>The reason why a message body could not be stored.</summary>
public enum BodyFault
{
    None,

    /// <summary>The store is unavailable (451 4.3.0).</summary>
    Unavailable,

    /// <summary>There is not enough space for the body (452 4.3.1).</summary>
    OutOfResources,
}

/// <summary>
/// What the driver measured while it received a message: the whole of DATA, or all BDAT chunks so far.
/// </summary>
/// <param name="Octets">
/// The message size in bytes, without dot-stuffing and without the trace headers that this server adds.
/// </param>
/// <param name="HeaderOctets">
/// The header size in bytes, including the empty line; the message size if there is no empty line.
/// </param>
/// <param name="ReceivedFields">Number of Received: fields (RFC 5321 §6.3).</param>
/// <param name="LocalReceivedFields">The number of Received fields that nodes of this cluster wrote.</param>
public readonly record struct BodySummary(
    long Octets, long HeaderOctets, int ReceivedFields, int LocalReceivedFields, BodyFault Fault);

/// <summary>The result of checking the sender's message rate limit (OXSMTP-EV-08).</summary>
public enum MessageRate
{
    /// <summary>The message is within the limit and has been counted. The reply is 250.</summary>
    Within,

    /// <summary>The limit is exceeded. The reply is 421 4.4.2, and the session ends.</summary>
    Exceeded,

    /// <summary>The rate counter is unavailable. The reply is 451 4.3.0.</summary>
    Unknown,
}

/// <summary>The outcome of committing a message.</summary>
public enum AcceptVerdict
{
    /// <summary>The message is stored durably (250 2.0.0).</summary>
    Committed,

    /// <summary>The store is unavailable (451 4.3.0).</summary>
    Unavailable,

    /// <summary>The server is short of resources (452 4.3.1).</summary>
    OutOfResources,

    /// <summary>A filter refused the message before its commit: <see cref="SmtpAnswer.Accepted.Refusal"/>.</summary>
    Refused,
}

/// <summary>The result of an effect, which the driver passes back to the session.</summary>
public abstract record SmtpAnswer
{
    private SmtpAnswer()
    {
    }

    public sealed record Recipient(RecipientVerdict Verdict) : SmtpAnswer;

    public sealed record MessageTaken(MessageRate Rate) : SmtpAnswer
    {
        public static readonly MessageTaken Within = new(MessageRate.Within);
    }

    public sealed record Sasl(SaslAnswer Value) : SmtpAnswer;

    public sealed record BodyReceived(BodySummary Summary) : SmtpAnswer;

    public sealed record ChunkDropped : SmtpAnswer
    {
        public static readonly ChunkDropped Instance = new();
    }

    /// <param name="QueueId">The queue id to show in the reply; empty if the message was not committed.</param>
    public sealed record Accepted(AcceptVerdict Verdict, string QueueId) : SmtpAnswer
    {
        /// <summary>The filter's 4yz or 5yz reply. It is set only with <see cref="AcceptVerdict.Refused"/>.</summary>
        public SmtpReply? Refusal { get; init; }
    }

    /// <param name="Protocol">The TLS version for the Received field, such as "TLSv1.3".</param>
    /// <param name="CipherSuite">The cipher suite, such as "TLS_AES_256_GCM_SHA384".</param>
    /// <param name="Binding">The TLS channel binding. If it is null, the -PLUS mechanisms are not offered.</param>
    public sealed record TlsStarted(string Protocol, string CipherSuite, ChannelBinding? Binding = null) : SmtpAnswer;
}
