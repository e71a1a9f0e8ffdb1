using System.Collections.Immutable;
using MailCluster.Frontend.Surrogates;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MimeKit;

namespace MailCluster.Frontend.Imap;

/// <summary>
/// The form in which FETCH sends a message that a client cannot take as it is stored: binary parts in base64 (RFC 3516
/// §6), and without UTF8=ACCEPT a header in US-ASCII, as POP3 sends it.
/// </summary>
internal static class Surrogate
{
    private static readonly byte[] Base64Label = [.. " base64\r\n"u8];
    private static readonly byte[] EightBitLabel = [.. " 8bit\r\n"u8];

    /// <summary>The traits of the message that this client cannot take; none: it is sent as it is stored.</summary>
    public static MessageTraits Reasons(in FolderMessage message, bool isUtf8) =>
        message.Traits & (isUtf8 ? MessageTraits.Binary : MessageTraits.Binary | MessageTraits.Utf8Header);

    /// <summary>The same text where nothing in it has to change.</summary>
    public static async ValueTask<(MessageText Text, bool IsDowngraded)> OpenAsync(
        FolderMessage message, MessageText text, MessageTraits reasons, MessageCache cache)
    {
        if ((reasons & MessageTraits.Binary) != 0)
        {
            var structure = await cache.ReadStructureAsync(message, text).ConfigureAwait(false);
            text = text.With(await EncodeBinaryPartsAsync(structure.Root, text, message.Octets).ConfigureAwait(false));
        }

        // APPEND marks every 8-bit header. One in another charset is from an older client, which reads it as it is.
        return (reasons & MessageTraits.Utf8Header) != 0
            && await text.ReadHeaderAsync().ConfigureAwait(false) is { } header
            && System.Text.Unicode.Utf8.IsValid(header.Span)
            ? (text.With([new(0, header.Length, AsciiHeader.Of(header.Span))]), true) : (text, false);
    }

    private static async ValueTask<ImmutableArray<TextEdit>> EncodeBinaryPartsAsync(
        MessagePart root, MessageText text, long storedOctets)
    {
        var edits = ImmutableArray.CreateBuilder<TextEdit>();
        foreach (var part in InOrder(root).Where(static part => part.Encoding == ContentEncoding.Binary))
        {
            var header = await text.ReadRangeAsync(part.Start, part.Text).ConfigureAwait(false);
            var label = HeaderText.RawValues(header, "Content-Transfer-Encoding").FirstOrDefault();
            if (!header.AsSpan().Overlaps(label.Span, out var at))
            {
                continue;
            }

            // A part that holds other parts must not be encoded itself (RFC 2045 §6.4).
            var isLeaf = part.Parts.IsEmpty && part.Message is null;
            edits.Add(new(part.Start + at, part.Start + at + label.Length, isLeaf ? Base64Label : EightBitLabel));

            // The CRLF that is added to a message without a last one is not part of its data.
            var end = Math.Min(part.End, storedOctets);
            if (isLeaf && part.Text < end)
            {
                edits.Add(new(part.Text, end, null));
            }
        }

        return edits.DrainToImmutable();
    }

    private static IEnumerable<MessagePart> InOrder(MessagePart part) =>
        (part.Message is { } message ? InOrder(message) : part.Parts.SelectMany(InOrder)).Prepend(part);
}
