using MailCluster.Shared.Mailboxes;

namespace MailCluster.Import;

/// <summary>The position and metadata of one message in an mbox.</summary>
/// <param name="Mark">The offset of the "From " line.</param>
/// <param name="Start">The offset of the message's first byte.</param>
/// <param name="Body">
/// The offset after the empty line that ends the header; the message's end if it has no body.
/// </param>
/// <param name="End">The offset where the message ends, before the empty line that follows it in an mbox.</param>
internal sealed record MboxMessage(long Mark, long Start, long Body, long End)
{
    /// <summary>The date from the "From " line, or else from the header; null if neither has one.</summary>
    public DateTimeOffset? Date { get; init; }

    /// <summary>The value of X-UIDL, or null if the field is absent.</summary>
    public string? UniqueId { get; init; }

    public MessageAttributes Flags { get; init; }

    public IReadOnlyList<string> Keywords { get; init; } = [];

    /// <summary>True for a deleted message or a metadata entry, which are not imported.</summary>
    public bool IsLeftOut { get; init; }

    /// <summary>
    /// True if Content-Length covers lines that start with "From ", so the writer did not quote them.
    /// </summary>
    public bool IsUnquoted { get; init; }

    /// <summary>Explains why the end of the message is ambiguous; null if it is not.</summary>
    public string? Doubt { get; init; }
}
