using System.Collections.Immutable;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Sasl;

namespace MailCluster.Shared.Pop3;

/// <summary>
/// An action that the session requests from its driver, which does the I/O and executes the effects in order. An effect
/// that needs an answer (Authenticate, OpenMaildrop, SendMessage, Update, StartTls) is always the last in its list. The
/// session accepts no command until the driver passes the answer to Pop3Session.Answer.
/// </summary>
public abstract record Pop3Effect
{
    private Pop3Effect()
    {
    }

    /// <summary>
    /// Sends a reply. The driver must copy it before the session's next input (see <see cref="Pop3Reply.Wire"/>).
    /// </summary>
    public sealed record Reply(Pop3Reply Value) : Pop3Effect;

    /// <summary>
    /// Runs a credential check for a SASL mechanism or for PASS. The answer is <see cref="Pop3Answer.Sasl"/>.
    /// </summary>
    public sealed record Authenticate(SaslStep.Question Question) : Pop3Effect;

    /// <summary>
    /// Requests a snapshot of the account's INBOX. The answer is <see cref="Pop3Answer.MaildropOpened"/>, InUse or
    /// <see cref="Pop3Answer.Unavailable"/>.
    /// </summary>
    public sealed record OpenMaildrop(AccountId Account) : Pop3Effect;

    /// <summary>
    /// Sends the LIST or UIDL listing of all unmarked messages. The driver writes it in pieces straight from the
    /// snapshot, using Pop3Session.NewListing, so even 100,000 lines need no extra memory.
    /// </summary>
    public sealed record SendListing(Pop3ListingKind Kind) : Pop3Effect;

    /// <summary>
    /// Sends "+OK" (Pop3Session.MessageFollows), the dot-stuffed message with CRLF line endings, and the final dot. For
    /// TOP, <paramref name="BodyLines"/> limits the number of body lines. The answer is
    /// <see cref="Pop3Answer.MessageSent"/>; if it reports that the message is gone, the session replies -ERR.
    /// </summary>
    public sealed record SendMessage(MessageEntry Entry, int? BodyLines) : Pop3Effect;

    /// <summary>
    /// Removes these messages in one commit after QUIT. The answer is <see cref="Pop3Answer.Updated"/>.
    /// </summary>
    public sealed record Update(MailboxId Mailbox, ImmutableArray<MessageNumber> Numbers) : Pop3Effect;

    /// <summary>
    /// Flushes the +OK, discards pipelined input and starts the TLS handshake (RFC 2595 §4). The answer is
    /// <see cref="Pop3Answer.TlsStarted"/>.
    /// </summary>
    public sealed record StartTls : Pop3Effect
    {
        public static readonly StartTls Instance = new();
    }

    /// <summary>Flushes the output and closes the connection. This is the last effect of a session.</summary>
    public sealed record End(ConnectionEndReason Reason) : Pop3Effect;
}

public enum Pop3ListingKind
{
    /// <summary>The LIST listing, which has each message's number and size.</summary>
    Scan,

    /// <summary>The UIDL listing, which has each message's number and unique-id.</summary>
    UniqueId,
}

/// <summary>The outcome of a SendMessage effect.</summary>
public enum SendVerdict
{
    Sent,

    /// <summary>Another session deleted the message. The reply is -ERR (STANXPOP3-C0004).</summary>
    Gone,

    /// <summary>The message could not be read, and none of it was sent. The reply is -ERR [SYS/TEMP].</summary>
    Unavailable,
}

/// <summary>The result of an effect, which the driver passes back to the session.</summary>
public abstract record Pop3Answer
{
    private Pop3Answer()
    {
    }

    public sealed record Sasl(SaslAnswer Value) : Pop3Answer;

    public sealed record MaildropOpened(MaildropSnapshot Snapshot) : Pop3Answer;

    /// <summary>The mailbox or the store is unavailable. The reply is -ERR [SYS/TEMP].</summary>
    public sealed record Unavailable : Pop3Answer
    {
        public static readonly Unavailable Instance = new();
    }

    public sealed record MessageSent(SendVerdict Verdict) : Pop3Answer
    {
        public static readonly MessageSent Sent = new(SendVerdict.Sent);
    }

    /// <summary>
    /// The user already has MaxConnectionsPerUser sessions. The reply is -ERR [IN-USE] (RFC 2449 §8.1.1).
    /// </summary>
    public sealed record InUse : Pop3Answer
    {
        public static readonly InUse Instance = new();
    }

    /// <param name="Removed">False if the messages could not be removed. QUIT then replies -ERR.</param>
    public sealed record Updated(bool Removed) : Pop3Answer;

    /// <param name="Binding">The TLS channel binding. If it is null, the -PLUS mechanisms are not offered.</param>
    public sealed record TlsStarted(ChannelBinding? Binding = null) : Pop3Answer
    {
        public static readonly TlsStarted Instance = new();
    }
}
