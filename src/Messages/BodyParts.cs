using MailCluster.Messages.Stored;

namespace MailCluster.Messages;

/// <summary>Divides the parts of a message into its body and its attachments, as RFC 8621 §4.1.4 suggests.</summary>
internal sealed class BodyParts
{
    /// <summary>A smaller picture inside HTML is taken for a logo.</summary>
    private const int EmbeddedPhotoOctetsMin = 128 * 1024;

    private readonly bool _attachesPhotos;
    private readonly bool _hasHtml;

    /// <param name="attachesPhotos">Moves photos from the body, where clients miss them, to the attachments.</param>
    public BodyParts(OutlinePart root, bool attachesPhotos)
    {
        _attachesPhotos = attachesPhotos;
        _hasHtml = Leaves(root).Any(static part => part is { Type: "text/html", Disposition: not "attachment" });
        Divide([root], "multipart/mixed", isInAlternative: false, Text, Html);
    }

    /// <summary>The message has a picture, video or recording that is not a decoration of its HTML.</summary>
    public bool HasPhoto { get; private set; }

    /// <summary>The answer is stored only in an outline that is cached without its parts.</summary>
    public static bool ContainsPhoto(MessageOutline outline) =>
        outline.Root is { } root ? new BodyParts(root, attachesPhotos: false).HasPhoto : outline.HasPhoto;

    /// <summary>The parts to show if plain text is preferred.</summary>
    public List<OutlinePart> Text { get; } = [];

    /// <summary>The parts to show if HTML is preferred.</summary>
    public List<OutlinePart> Html { get; } = [];

    public List<OutlinePart> Attachments { get; } = [];

    /// <summary>Embedded images do not count. Other inline files do, because Apple Mail sends documents so.</summary>
    public bool HasAttachment => Attachments.Exists(static part => part.Disposition switch
    {
        "inline" => !IsMedia(part) && part.Name.Length > 0,
        "" => !IsMedia(part) || part.Cid.Length == 0,
        _ => true,
    });

    /// <summary>Lists the parts that are not multiparts, depth first.</summary>
    public static IEnumerable<OutlinePart> Leaves(OutlinePart part) =>
        part.Number > 0 ? [part] : part.Parts.SelectMany(Leaves);

    private static bool IsMedia(OutlinePart part) => part.Type.Split('/')[0] is "image" or "audio" or "video";

    private bool IsPhoto(OutlinePart media, string parent)
    {
        var mayBeEmbedded = _hasHtml && (parent == "multipart/related" || media.Cid.Length + media.Location.Length > 0);
        var isDrawing = media.Type is "image/png" or "image/gif" or "image/svg+xml";
        return !mayBeEmbedded || (!isDrawing && media.Size >= EmbeddedPhotoOctetsMin);
    }

    private void Divide(
        IEnumerable<OutlinePart> parts, string parent, bool isInAlternative, List<OutlinePart>? text,
        List<OutlinePart>? html)
    {
        const string alternative = "multipart/alternative";
        var (textBefore, htmlBefore) = (Text.Count, Html.Count);
        foreach (var (index, part) in parts.Index())
        {
            var (isPlain, isHtml, isMedia) = (part.Type == "text/plain", part.Type == "text/html", IsMedia(part));
            HasPhoto |= isMedia && IsPhoto(part, parent);
            if (part.Number == 0)
            {
                Divide(part.Parts, part.Type, isInAlternative || part.Type == alternative, text, html);
            }
            else if (part.Disposition == "attachment" || !(isPlain || isHtml || isMedia)
                || (isMedia && _attachesPhotos && text is not null && html is not null)
                || (index > 0 && (parent == "multipart/related" || (!isMedia && part.Name.Length > 0))))
            {
                Attachments.Add(part);
            }
            else if (parent == alternative)
            {
                ((isPlain ? text : isHtml ? html : null) ?? Attachments).Add(part);
            }
            else
            {
                html = isInAlternative && isPlain ? null : html;
                text = isInAlternative && isHtml ? null : text;
                text?.Add(part);
                html?.Add(part);

                // The RFC's code loses a text that is in neither list, but its definition makes it an attachment.
                if (isMedia ? text is null || html is null : text is null && html is null)
                {
                    Attachments.Add(part);
                }
            }
        }

        if (parent == alternative && text is not null && html is not null)
        {
            text.AddRange(text.Count == textBefore ? html[htmlBefore..] : []);
            html.AddRange(html.Count == htmlBefore ? text[textBefore..] : []);
        }
    }
}
