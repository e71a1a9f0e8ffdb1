namespace MailCluster.Shared.Tracing;

/// <summary>The kind of a trace event. The numbers are stored, so their meaning must never change.</summary>
public enum TraceKind
{
    /// <summary>The message was delivered to the mailbox.</summary>
    Delivered = 1,

    /// <summary>The message was accepted but has not been delivered yet. The reason says why.</summary>
    Waiting = 2,

    /// <summary>The client got a 4yz or 5yz reply, which is recorded as the reason.</summary>
    Refused = 3,

    /// <summary>A client retrieved the whole message.</summary>
    Fetched = 4,

    /// <summary>A client deleted the message from the mailbox.</summary>
    Removed = 5,

    /// <summary>A login failed.</summary>
    LoginFailed = 6,

    /// <summary>The store deleted the message's content, because no mailbox contained it any more.</summary>
    Erased = 7,

    /// <summary>A remote server accepted the message. The reason is its reply.</summary>
    Sent = 8,

    /// <summary>
    /// Delivery failed permanently, and the message was bounced unless no bounce was wanted. The reason says why.
    /// </summary>
    Returned = 9,

    /// <summary>
    /// An index entry, not an event: the reason is the Message-ID header of a received message. A search returns it
    /// only when it asks for this kind.
    /// </summary>
    MessageId = 32,
}

/// <summary>A message trace entry, which records one outcome for one recipient or login.</summary>
/// <param name="Time">The time of the event, stored with millisecond precision.</param>
/// <param name="Message">
/// The queue id from the 250 reply and the Received field; default if there is no message.
/// </param>
/// <param name="Mailbox">The mailbox concerned; default if there is none.</param>
/// <param name="Octets">The message size in bytes; 0 if it is unknown.</param>
/// <param name="Source">The client's IP address; empty if the node itself caused the event.</param>
/// <param name="Sender">
/// The envelope sender; empty for the null sender (RFC 5321 §4.5.5) or if there is no message.
/// </param>
/// <param name="Recipient">The recipient address as given in RCPT.</param>
/// <param name="User">The user who was logged in or tried to log in; empty if there is none.</param>
/// <param name="Reason">A protocol reply or an explanation; may be empty.</param>
public readonly record struct TraceEvent(
    DateTimeOffset Time,
    TraceKind Kind,
    BodyId Message = default,
    MailboxId Mailbox = default,
    long Octets = 0,
    string Source = "",
    string Sender = "",
    string Recipient = "",
    string User = "",
    string Reason = "")
{
    /// <summary>Each string is truncated to this many characters, because clients control the length.</summary>
    public const int TextLengthMax = 320;
}
