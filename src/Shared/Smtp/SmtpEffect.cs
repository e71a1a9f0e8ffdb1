using MailCluster.Shared.Sasl;

namespace MailCluster.Shared.Smtp;

/// <summary>
/// An action that the session requests from its driver, which does the I/O and executes the effects in order. An effect
/// that needs an answer (ResolveRecipient, TakeMessage, Authenticate, ReceiveData, ReceiveChunk, AcceptMessage,
/// StartTls) is always the last in its list. The session accepts no command until the driver passes the answer to
/// SmtpSession.Answer.
/// </summary>
public abstract record SmtpEffect
{
    private SmtpEffect()
    {
    }

    public sealed record Reply(SmtpReply Value) : SmtpEffect;

    /// <summary>
    /// Flushes the earlier replies and waits before the next effect, as a tarpit (OXSMTP-EV-19). No input is read
    /// during the wait, and the connection's timeouts keep running.
    /// </summary>
    public sealed record Hold(TimeSpan Interval) : SmtpEffect;

    /// <summary>
    /// Counts one message against the sender's rate limit (OXSMTP-EV-08). The answer is
    /// <see cref="SmtpAnswer.MessageTaken"/>.
    /// </summary>
    /// <param name="User">The authenticated user. If it is null, the limit applies to the client's IP address.</param>
    public sealed record TakeMessage(SaslIdentity? User) : SmtpEffect
    {
        public static readonly TakeMessage Anonymous = new(User: null);
    }

    /// <summary>
    /// Resolves a recipient to its mailboxes and checks their quota. The answer is <see cref="SmtpAnswer.Recipient"/>.
    /// </summary>
    /// <param name="DeclaredOctets">The SIZE= value of MAIL (RFC 1870 §4); 0 if it was not given.</param>
    public sealed record ResolveRecipient(SmtpPath Path, long DeclaredOctets) : SmtpEffect
    {
        /// <summary>The envelope sender. A user who sends to remote domains must own this address.</summary>
        public SmtpPath From { get; init; } = SmtpPath.Null;
    }

    /// <summary>Runs a credential check for a SASL mechanism. The answer is <see cref="SmtpAnswer.Sasl"/>.</summary>
    public sealed record Authenticate(SaslStep.Question Question) : SmtpEffect;

    /// <summary>
    /// Flushes the replies and reads the message up to CRLF.CRLF. The answer is <see cref="SmtpAnswer.BodyReceived"/>.
    /// </summary>
    public sealed record ReceiveData(SmtpTransaction Transaction) : SmtpEffect;

    /// <summary>
    /// Reads a BDAT chunk of exactly this size. If <paramref name="Keep"/> is true, the chunk is appended to the
    /// message and the answer is <see cref="SmtpAnswer.BodyReceived"/>. Otherwise it is discarded, the answer is
    /// <see cref="SmtpAnswer.ChunkDropped"/>, and the session then reports the error (RFC 3030 §2).
    /// </summary>
    public sealed record ReceiveChunk(SmtpTransaction Transaction, long Octets, bool Last, bool Keep) : SmtpEffect;

    /// <summary>
    /// Commits the received message for its recipients. The answer is <see cref="SmtpAnswer.Accepted"/>.
    /// </summary>
    public sealed record AcceptMessage(SmtpTransaction Transaction) : SmtpEffect;

    /// <summary>Discards the body received so far, after RSET, EHLO, a rejection or the end of the session.</summary>
    public sealed record DiscardBody : SmtpEffect
    {
        public static readonly DiscardBody Instance = new();
    }

    /// <summary>
    /// Flushes the 220 reply, discards pipelined input and starts the TLS handshake (RFC 3207 §4). The answer is
    /// <see cref="SmtpAnswer.TlsStarted"/>. A failed handshake closes the connection.
    /// </summary>
    public sealed record StartTls : SmtpEffect
    {
        public static readonly StartTls Instance = new();
    }

    /// <summary>Flushes the output and closes the connection. This is the last effect of a session.</summary>
    public sealed record End(ConnectionEndReason Reason) : SmtpEffect;
}
