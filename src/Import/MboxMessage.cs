using MailCluster.Shared.Mailboxes;

namespace MailCluster.Frontend.Import;

/// <summary>Where a message lies in an mbox, and what has to be known of it before it is sent.</summary>
/// <param name="Mark">Offset of its "From " line.</param>
/// <param name="Start">Offset of its first octet.</param>
/// <param name="Body">Offset behind the empty line that ends its header; its end when it has no body.</param>
/// <param name="End">Before the empty line that an mbox puts behind each message.</param>
internal sealed record MboxMessage(long Mark, long Start, long Body, long End)
{
    /// <summary>Of its "From " line, else of its header; null: neither has one.</summary>
    public DateTimeOffset? Date { get; init; }

    /// <summary>Of X-UIDL; null: it has none.</summary>
    public string? UniqueId { get; init; }

    public MessageAttributes Flags { get; init; }

    /// <summary>It was thrown away, or is data of a mail program: nobody misses it.</summary>
    public bool IsLeftOut { get; init; }

    /// <summary>Its length was given and lines in it begin with "From ": so none of its lines was quoted.</summary>
    public bool IsUnquoted { get; init; }

    /// <summary>Why it cannot be told where it ends; null: it can.</summary>
    public string? Doubt { get; init; }
}
