using System.Collections.Immutable;
using MailCluster.Shared.Imap;

namespace MailCluster.Frontend.Imap;

/// <summary>Where a part of a message stands, its header and its text (RFC 9051 §6.4.5.1). Offsets count octets as
/// sent.
/// </summary>
/// <param name="Start">Where its header begins.</param>
/// <param name="Text">Where its text begins, behind the empty line.</param>
/// <param name="Parts">What a multipart is made of; none in other parts.</param>
/// <param name="Message">The outermost part of the message in a message/rfc822; null in other parts.</param>
/// <param name="Encoding">Its transfer encoding; null: one that nobody knows.</param>
internal sealed record MessagePart(
    long Start, long Text, long End, ImmutableArray<MessagePart> Parts, MessagePart? Message,
    MimeKit.ContentEncoding? Encoding = MimeKit.ContentEncoding.Default)
{
    /// <summary>Null: there is no such part.</summary>
    /// <param name="numbers">From the outermost part inwards, each from 1.</param>
    public MessagePart? Find(ImmutableArray<int> numbers)
    {
        var part = this;
        // The body of a message: its parts are numbered, or it is part 1 itself.
        var body = this;
        foreach (var number in numbers)
        {
            if (body is null || number > Math.Max(body.Parts.Length, 1))
            {
                return null;
            }

            part = body.Parts.IsEmpty ? body : body.Parts[number - 1];
            body = part.Message ?? (part.Parts.IsEmpty ? null : part);
        }

        return part;
    }

    /// <summary>From where to where a section goes; null: there is no such part.</summary>
    public (long Start, long End)? Find(BodySection section)
    {
        if (Find(section.Part) is not { } part)
        {
            return null;
        }

        var isOutermost = section.Part.IsEmpty;
        var message = isOutermost ? part : part.Message;
        return section.Text switch
        {
            SectionText.All => isOutermost ? (0, part.End) : (part.Text, part.End),
            SectionText.Mime => (part.Start, part.Text),
            SectionText.Text => message is null ? null : (message.Text, message.End),
            _ => message is null ? null : (message.Start, message.Text),
        };
    }
}
