namespace MailCluster.Shared.Tracing;

/// <summary>What became of a message or of a login. Stored: values are never given another meaning.</summary>
public enum TraceKind
{
    /// <summary>It is in the mailbox.</summary>
    Delivered = 1,

    /// <summary>It was accepted and is not in the mailbox yet; the reason says why.</summary>
    Waiting = 2,

    /// <summary>The client was told a 4yz or 5yz reply, which is the reason.</summary>
    Refused = 3,

    /// <summary>A client has read all of it.</summary>
    Fetched = 4,

    /// <summary>A client has removed it from the mailbox.</summary>
    Removed = 5,

    /// <summary>A login failed.</summary>
    LoginFailed = 6,

    /// <summary>No mailbox had it any more, and the store has dropped its octets.</summary>
    Erased = 7,

    /// <summary>A host elsewhere has it; the reason is what that said.</summary>
    Sent = 8,

    /// <summary>It went back to its sender, or nobody was to hear of it; the reason says why.</summary>
    Returned = 9,

    /// <summary>
    /// An index entry, not an event: the reason is the Message-ID header of a received message. A search returns it
    /// only when it asks for this kind.
    /// </summary>
    MessageId = 32,
}

/// <summary>One outcome of one recipient, or of one login.</summary>
/// <param name="Time">Kept to the millisecond.</param>
/// <param name="Message">What the 250 and Received: name, as a number; default: there is no message.</param>
/// <param name="Mailbox">Default: it has to do with none.</param>
/// <param name="Octets">Of the message; 0: not known.</param>
/// <param name="Source">The client's address; empty: this node itself.</param>
/// <param name="Sender">The reverse-path; empty: the null one (RFC 5321 §4.5.5), or there is no message.</param>
/// <param name="Recipient">As RCPT named it.</param>
/// <param name="User">Who was logged in, or tried to; empty: nobody.</param>
/// <param name="Reason">A reply or a sentence; empty: there is nothing to explain.</param>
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
    /// <summary>Characters of each text that are kept: a client chooses how long its names are.</summary>
    public const int TextLengthMax = 320;
}
