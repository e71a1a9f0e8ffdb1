namespace MailCluster.Shared.Mailboxes;

/// <summary>
/// The properties of a message that affect how it is sent. The values are stored, so their meaning must not change.
/// </summary>
[Flags]
public enum MessageTraits
{
    None = 0,

    /// <summary>
    /// The message arrived with BODY=BINARYMIME (RFC 3030 §3). It is sent unchanged, including any bare LF.
    /// </summary>
    Binary = 1,

    /// <summary>The message arrived with SMTPUTF8 and has UTF-8 in its header or our trace fields (RFC 6532).</summary>
    Utf8Header = 2,

    /// <summary>
    /// The message is delivered to the \Junk folder (RFC 6154 §2) if there is one. The flag is not kept after delivery,
    /// when the folder carries that information.
    /// </summary>
    Junk = 4,

    /// <summary>
    /// This server has checked the sender, so the Authentication-Results fields with its name are its own. The flag is
    /// not kept after delivery.
    /// </summary>
    SenderChecked = 16,

    /// <summary>The spooled message has a text/calendar part. The flag is not kept after delivery.</summary>
    Scheduling = 32,

    /// <summary>With <see cref="Scheduling"/>: a login, or aligned SPF or DKIM, has proven the From address.</summary>
    AuthorVerified = 64,

    /// <summary>With <see cref="Scheduling"/>: the message updates a calendar and is not delivered as mail.</summary>
    CalendarOnly = 128,

    /// <summary>The redirect of this outbound copy is known not to be a loop, whatever its Delivered-To says.</summary>
    LoopChecked = 256,

    /// <summary>
    /// The spooled copy is for a tenant's archive. No script sees it, and no DSN names it. The flag is not kept after
    /// delivery.
    /// </summary>
    ArchiveCopy = 512,

    /// <summary>With <see cref="ArchiveCopy"/>: the copy is for the Sent folder of a shared mailbox.</summary>
    SentCopy = 1024,

    /// <summary>The topmost X-Junk-Score field is this server's. The flag is not kept after delivery.</summary>
    Scored = 2048,

    /// <summary>The transfer tells the relay host that the archive has the message. It is not stored.</summary>
    Archived = 4096,

    /// <summary>The spooled copy for a mailbox came with REQUIRETLS. The flag is not kept after delivery.</summary>
    RequiresTls = 8192,
}

/// <summary>One message in a POP3 maildrop. It takes 32 bytes, so that large mailboxes need little memory.</summary>
/// <param name="Number">
/// The message's unique-id, unless it was imported with another (<see cref="ForeignUniqueIds"/>).
/// </param>
/// <param name="Body">The id of the stored content.</param>
/// <param name="Octets">The stored size in bytes.</param>
/// <param name="WireOctets">
/// The size that RETR sends, with CRLF line ends and before dot-stuffing. STAT and LIST report it.
/// </param>
public readonly record struct MessageEntry(
    MessageNumber Number, BodyId Body, uint Octets, uint WireOctets, MessageTraits Traits = MessageTraits.None)
{
    /// <summary>Whether a bare LF is converted to CRLF when the message is sent (STANXPOP3-C0011).</summary>
    public bool EndsLinesInCrLf => (Traits & MessageTraits.Binary) == 0;

    /// <summary>
    /// The header must not be sent as it is to a POP3 client that has not enabled UTF8 (RFC 6856 §2.1).
    /// </summary>
    public bool HasUtf8Header => (Traits & MessageTraits.Utf8Header) != 0;
}
