using System.Text;
using MailCluster.Shared.Mime;
using MailCluster.Shared.Text;
using MimeKit;

namespace MailCluster.Messages;

/// <summary>
/// The parsed MIME parts of a message, with their headers and positions. The bodies of parts are read only on demand.
/// </summary>
internal sealed class MimeTree
{
    /// <summary>
    /// The maximum nesting depth. A deeper part is listed with its type, but its children are not parsed.
    /// </summary>
    private const int DepthMax = 64;

    /// <summary>The maximum number of parts. Each takes about 2 KB while the tree is in memory.</summary>
    private const int PartsMax = 20_000;

    /// <summary>
    /// Limits the bytes that the parser holds in memory: everything but part bodies, so mainly headers.
    /// </summary>
    private const int HeldOctetsMax = 4 * 1024 * 1024;

    /// <summary>Limits one header with its preamble, because parsing time is quadratic in a field's length.</summary>
    private const int HeaderOctetsMax = HeaderText.OctetsMax + (64 * 1024);

    private readonly MessageText _text;
    private readonly Dictionary<MimeEntity, PartHeader> _headers = new(ReferenceEqualityComparer.Instance);
    private readonly Dictionary<MimeEntity, MimeEntityEndEventArgs> _offsets = new(ReferenceEqualityComparer.Instance);
    private readonly Dictionary<MimeEntity, int> _lines = new(ReferenceEqualityComparer.Instance);
    private long _textOctets;
    private bool _isInText;

    /// <summary>How far the parser had read when a part last began or ended.</summary>
    private long _lastBorder;

    private MimeTree(MessageText text, ReadOnlyMemory<byte> header)
    {
        var hint = new Lazy<string?>(() => CharsetHints.OfHeader(header)() ?? CharsetHints.First(
            _headers.Values.Select(static part => PartHeader.Find(part.Parameters, "charset"))));
        (_text, FindHint) = (text, () => hint.Value);
    }

    /// <summary>Returns the charset that the message's header or its parts suggest for unlabelled text.</summary>
    public Func<string?> FindHint { get; }

    public MimeMessage Message { get; private set; } = new();

    /// <exception cref="FormatException">The message cannot be parsed or exceeds the limits.</exception>
    public static async ValueTask<MimeTree> ReadAsync(MessageText text)
    {
        var header = await text.ReadHeaderAsync(HeaderText.OctetsMax).ConfigureAwait(false) ?? default;
        var tree = new MimeTree(text, HeaderText.Shorten(header));
        var options = ParserOptions.Default.Clone();
        options.MaxMimeDepth = DepthMax;
        await using var stream = new MessageStream(text, tree.CheckLimits);

        // MimeKit refuses a message that does not begin with a field.
        stream.Position = Math.Max(HeaderSection.FirstField(header.Span), 0);
        var parser = new MimeParser(options, stream, MimeFormat.Entity, persistent: true);
        parser.MimeEntityBegin += (_, begin) =>
        {
            tree.CheckLimits(stream.Position);
            tree.Begin(begin.Entity);
            (tree._isInText, tree._lastBorder) = (begin.Entity is MimePart, stream.Position);
        };
        parser.MimeEntityEnd += (_, end) =>
        {
            tree._offsets[end.Entity] = end;
            tree._textOctets += tree._isInText ? tree.OctetsOf(end.Entity) : 0;
            (tree._isInText, tree._lastBorder) = (false, stream.Position);
        };
        tree.Message = await parser.ParseMessageAsync().ConfigureAwait(false);
        return tree;
    }

    public PartHeader HeaderOf(MimeEntity entity) => _headers.GetValueOrDefault(entity) ?? new(entity);

    /// <summary>True for a text part. A multipart without any parts is treated as text too.</summary>
    public bool IsText(MimeEntity entity) =>
        entity is TextPart or Multipart { Count: 0 } || (entity is MimePart && HeaderOf(entity).Is("text"));

    /// <summary>Returns a part's offsets, or null if it has none, like the body of a header-only message.</summary>
    public MimeEntityEndEventArgs? OffsetsOf(MimeEntity entity) => _offsets.GetValueOrDefault(entity);

    /// <summary>Returns the size of a part's body before decoding, in bytes.</summary>
    public long OctetsOf(MimeEntity entity) =>
        OffsetsOf(entity) is { } offsets ? offsets.EndOffset - offsets.HeadersEndOffset : 0;

    /// <summary>
    /// Returns the line count of a text or attached message. Call <see cref="CountLinesAsync"/> first.
    /// </summary>
    public int LinesOf(MimeEntity entity) => _lines.GetValueOrDefault(entity);

    /// <summary>Counts lines as Dovecot does. MimeKit also counts a last line that has no line ending.</summary>
    public async ValueTask CountLinesAsync()
    {
        var last = new byte[1];
        foreach (var (entity, offsets) in _offsets)
        {
            if (OctetsOf(entity) > 0 && (entity is Multipart { Count: 0 }
                || HeaderOf(entity).Is("text") || HeaderOf(entity).Is("message")))
            {
                _ = await _text.ReadAsync(offsets.EndOffset - 1, last).ConfigureAwait(false);
                _lines[entity] = Math.Max(offsets.Lines - (last[0] == '\n' ? 0 : 1), 0);
            }
        }
    }

    /// <summary>Returns a part's text, decoded from its transfer encoding and charset.</summary>
    /// <param name="octetsMax">The maximum number of stored bytes to read.</param>
    public async ValueTask<string> ReadTextAsync(MimeEntity part, int octetsMax)
    {
        var octets = new byte[Math.Min(OctetsOf(part), octetsMax)];
        var count = octets.Length == 0
            ? 0 : await _text.ReadAsync(OffsetsOf(part)!.HeadersEndOffset, octets).ConfigureAwait(false);
        var header = HeaderOf(part);
        var bytes = new TransferDecoder(header.Encoding ?? ContentEncoding.Default).Decode(
            octets, Math.Max(count, 0), isLast: count == OctetsOf(part), out _);
        return MailText.Decode(
            bytes.Span, PartHeader.Find(header.Parameters, "charset"),
            () => (header.Is("text", "html") ? CharsetHints.OfBeginning(bytes.Span) : null) ?? FindHint());
    }

    private void Begin(MimeEntity entity)
    {
        var header = _headers[entity] = new(entity);

        // MimeKit loses the boundary if another parameter is malformed. Restore it before the parts are parsed.
        if (entity is Multipart multipart
            && PartHeader.Find(header.Parameters, "boundary")?.TrimEnd(' ', '\t') is { Length: > 0 } boundary
            && Ascii.IsValid(boundary) && boundary != multipart.Boundary)
        {
            multipart.Boundary = boundary;
        }
    }

    private void CheckLimits(long position)
    {
        if (_offsets.Count > PartsMax || (!_isInText
            && (position - _textOctets > HeldOctetsMax || position - _lastBorder > HeaderOctetsMax)))
        {
            throw new FormatException("The message has too many MIME parts, or their headers are too large.");
        }
    }
}
