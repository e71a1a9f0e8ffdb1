using MailCluster.Shared.Mailboxes;

namespace MailCluster.Import;

/// <summary>A message that has been found in a source but not yet read.</summary>
/// <param name="Name">Identifies the message to the administrator, such as a file name or an offset.</param>
/// <param name="Key">The idempotency key. It is the same in every run, even if other messages come or go.</param>
/// <param name="Octets">The size in the source, which may be compressed.</param>
/// <param name="Progress">How much of the source's total is done after this message.</param>
/// <param name="Open">Opens the content in the form in which it will be stored.</param>
internal sealed record SourceMessage(
    string Name, string Key, MessageOrigin Origin, long Octets, long Progress, Func<OpenedMessage> Open)
{
    /// <summary>Keys under which an earlier version may have imported it.</summary>
    public IReadOnlyList<string> EarlierKeys { get; init; } = [];

    /// <summary>True if the old POP3 unique-ids were requested, but this message has none or an invalid one.</summary>
    public bool LacksUniqueId { get; init; }

    /// <summary>True if the unique-id rests on Dovecot's default format, which nobody has confirmed.</summary>
    public bool AssumesUniqueId { get; init; }

    /// <summary>True if the source has no arrival date, so that <see cref="Origin"/> has a substitute.</summary>
    public bool LacksDate { get; init; }

    /// <summary>The time of delivery in the name of a Maildir file, in Unix seconds, or 0.</summary>
    public long NamedTime { get; init; }

    /// <summary>The IMAP UID in the old folder, or 0 if there is none to keep.</summary>
    public uint Uid { get; init; }

    /// <summary>Gmail's X-GM-MSGID, which is the same under every label, or null.</summary>
    public ulong? GmailId { get; init; }

    /// <summary>The IMAP keywords, not including system flags.</summary>
    public IReadOnlyList<string> Keywords { get; init; } = [];

    /// <summary>True if the message has flags or keywords that cannot be stored.</summary>
    public bool LosesFlags { get; init; }

    /// <summary>True if the message has keywords whose names could not be read.</summary>
    public bool HidesKeywords { get; init; }

    /// <summary>True for a deleted message or a metadata entry, which are not imported.</summary>
    public bool IsLeftOut { get; init; }
}
