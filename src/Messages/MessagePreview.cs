using MimeKit;

namespace MailCluster.Messages;

/// <summary>Builds a message's PREVIEW: the start of its readable text (RFC 8970 §3).</summary>
internal static class MessagePreview
{
    /// <summary>The maximum number of characters in a preview (RFC 8970 §3.1).</summary>
    private const int LengthMax = 200;

    /// <summary>The number of bytes read at first, which is usually enough for a full preview.</summary>
    private const int OctetsFirst = 8 * 1024;

    /// <summary>The maximum number of bytes read. HTML may have long styles before its first word.</summary>
    private const int OctetsMax = 512 * 1024;

    public static async ValueTask<string> ReadAsync(MimeTree tree)
    {
        if (Leaves(tree.Message.Body).FirstOrDefault(each => tree.IsText(each) && !tree.HeaderOf(each).IsAttachment)
            is not { } part)
        {
            return "";
        }

        for (var octets = OctetsFirst; ; octets *= 4)
        {
            var text = await tree.ReadTextAsync(part, octets).ConfigureAwait(false);
            var preview = Shorten(tree.HeaderOf(part).Is("text", "html") ? HtmlText.Of(text, withLinks: false) : text);
            if (preview.Length == LengthMax || octets >= Math.Min(tree.OctetsOf(part), OctetsMax))
            {
                return preview;
            }
        }
    }

    private static IEnumerable<MimeEntity> Leaves(MimeEntity? entity) =>
        entity is Multipart { Count: > 0 } parts ? parts.SelectMany(Leaves) : entity is null ? [] : [entity];

    private static string Shorten(string text)
    {
        var words = string.Join(' ', text.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries));
        return words.Length <= LengthMax ? words
            : words[..(char.IsHighSurrogate(words[LengthMax - 1]) ? LengthMax - 1 : LengthMax)];
    }
}
