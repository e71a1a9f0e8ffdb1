using System.Text;
using MailCluster.Actors.Sieve;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sieve;
using MimeKit;

namespace MailCluster.Messages;

/// <summary>Decodes headers and bodies for Sieve scripts, with the same charset rules as IMAP's SEARCH.</summary>
internal sealed class SieveContent(IBodyStore bodies) : ISieveContent
{
    /// <summary>The "body" test sees this much of the raw body, of all text parts, and of all other parts.</summary>
    private const int BytesMax = 4 * 1024 * 1024;

    public Func<string, string> DecoderFor(ReadOnlyMemory<byte> header)
    {
        Func<string?>? findHint = null;
        return raw => EncodedWords.Decode(raw, findHint ??= CharsetHints.OfHeader(header));
    }

    public async ValueTask<SieveBody> ReadBodyAsync(FilteredMessage message)
    {
        var stored = message.Stored;
        var text = new MessageText(
            bodies,
            default(FolderMessage) with
            {
                Body = stored.Body, Octets = stored.Octets, WireOctets = stored.WireOctets, Traits = stored.Traits,
            },
            message.Beginning);

        // RFC 5173 §4: a message without the empty line after its header has no body.
        var header = await text.ReadHeaderAsync().ConfigureAwait(false) ?? default;
        if (!header.IsEmpty && !header.Span.EndsWith("\n\r\n"u8))
        {
            return new(null, []);
        }

        var end = Math.Min(text.Length, header.Length + (long)BytesMax);
        var raw = Encoding.Latin1.GetString(await text.ReadRangeAsync(header.Length, end).ConfigureAwait(false));
        try
        {
            var tree = await MimeTree.ReadAsync(text).ConfigureAwait(false);
            var parts = new Parts(tree, text);
            await parts.AddAsync(tree.Message.Body).ConfigureAwait(false);
            return new(raw, parts.Items);
        }
        catch (FormatException)
        {
            return new(raw, [new("text/plain", raw, raw)]);
        }
    }

    /// <summary>Collects the strings of RFC 5173 §5.2.</summary>
    private sealed class Parts(MimeTree tree, MessageText text)
    {
        private int _textLeft = BytesMax;
        private int _otherLeft = BytesMax;

        public List<SieveBodyPart> Items { get; } = [];

        public async ValueTask AddAsync(MimeEntity? entity)
        {
            if (entity is null)
            {
                return;
            }

            var type = entity.ContentType.MimeType.ToLowerInvariant();
            if (tree.IsText(entity))
            {
                var decoded = await tree.ReadTextAsync(entity, _textLeft).ConfigureAwait(false);
                _textLeft -= (int)Math.Min(_textLeft, tree.OctetsOf(entity));
                var content = RawText.From(decoded);
                var shown = type == "text/html" ? RawText.From(HtmlText.Of(decoded, withLinks: false)) : content;
                Items.Add(new(type, content, shown));
            }
            else if (entity is Multipart multipart)
            {
                Items.Add(new(type, RawText.From(multipart.Preamble ?? ""), null));
                Items.Add(new(type, RawText.From(multipart.Epilogue ?? ""), null));
                foreach (var child in multipart)
                {
                    await AddAsync(child).ConfigureAwait(false);
                }
            }
            else if (entity is MimeKit.MessagePart attached)
            {
                Items.Add(new(type, Encoding.Latin1.GetString(HeaderText.Of(attached.Message)), null));
                await AddAsync(attached.Message?.Body).ConfigureAwait(false);
            }
            else if (tree.PlaceOf(entity) is { HeadersEndOffset: var start })
            {
                var length = (int)Math.Min(_otherLeft, tree.OctetsOf(entity));
                _otherLeft -= length;
                var bytes = TransferDecoder.DecodeAll(
                    await text.ReadRangeAsync(start, start + length).ConfigureAwait(false),
                    tree.HeaderOf(entity).Encoding ?? ContentEncoding.Default);
                Items.Add(new(type, Encoding.Latin1.GetString(bytes), null));
            }
        }
    }
}
