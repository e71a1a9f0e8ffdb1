using System.Text;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Mime;

namespace MailCluster.Messages;

/// <summary>
/// Extracts and decodes header fields. Only the requested fields are decoded, because a search reads a few fields from
/// many messages.
/// </summary>
internal static class HeaderText
{
    /// <summary>
    /// The number of header bytes that listings and searches use. It equals SMTP's default header limit.
    /// </summary>
    public const int OctetsMax = 256 * 1024;

    /// <summary>Truncates a header to the complete lines within <see cref="OctetsMax"/>.</summary>
    public static ReadOnlyMemory<byte> Shorten(ReadOnlyMemory<byte> header) =>
        header.Length <= OctetsMax ? header : header[..(header.Span[..OctetsMax].LastIndexOf((byte)'\n') + 1)];

    /// <summary>The decoded value of each field of that name.</summary>
    public static IEnumerable<string> Values(ReadOnlyMemory<byte> header, string name, Func<string?> findHint) =>
        RawValues(header, name).Select(value => Decode(value.Span, findHint));

    /// <summary>The unfolded value of each field of that name, as raw text (<see cref="FieldText"/>).</summary>
    public static IEnumerable<string> RawTexts(ReadOnlyMemory<byte> header, string name) =>
        RawValues(header, name).Select(static value => FieldText.Unfold(value.Span));

    /// <summary>Returns the header of an attached message as it was written.</summary>
    public static byte[] Of(MimeKit.MimeMessage? message) =>
        message is null ? [] : OfFields(message.Headers.Concat(message.Body?.Headers ?? []));

    public static byte[] OfFields(IEnumerable<MimeKit.Header> fields) =>
        [.. fields.SelectMany(static field => (byte[])[.. field.RawField, (byte)':', .. field.RawValue])];

    /// <summary>Returns the raw value of each field with that name.</summary>
    public static IEnumerable<ReadOnlyMemory<byte>> RawValues(ReadOnlyMemory<byte> header, string name)
    {
        for (var rest = header; HeaderSection.FieldLength(rest.Span) is > 0 and var length; rest = rest[length..])
        {
            if (TryFindValue(rest.Span[..length], name, out var start))
            {
                yield return rest[start..length];
            }
        }
    }

    /// <summary>Returns all fields decoded, one per line.</summary>
    public static string All(ReadOnlyMemory<byte> header, Func<string?> findHint)
    {
        var text = new StringBuilder(header.Length);
        for (var rest = header; HeaderSection.FieldLength(rest.Span) is > 0 and var length; rest = rest[length..])
        {
            text.Append(Decode(rest.Span[..length], findHint)).Append('\n');
        }

        return text.ToString();
    }

    /// <summary>The decoded value of every field.</summary>
    public static IEnumerable<string> AllValues(ReadOnlyMemory<byte> header, Func<string?> findHint)
    {
        for (var rest = header; HeaderSection.FieldLength(rest.Span) is > 0 and var length; rest = rest[length..])
        {
            var field = rest[..length];
            yield return Decode(field.Span[(field.Span.IndexOf((byte)':') + 1)..], findHint);
        }
    }

    private static bool TryFindValue(ReadOnlySpan<byte> field, string name, out int start)
    {
        start = field.IndexOf((byte)':') + 1;
        return start > 0
            && Ascii.EqualsIgnoreCase(HeaderSection.WithoutByteOrderMark(HeaderSection.RawNameOf(field)), name);
    }

    private static string Decode(ReadOnlySpan<byte> octets, Func<string?> findHint)
    {
        octets = octets.Trim(" \t\r\n"u8);
        return Ascii.IsValid(octets) && octets.IndexOf("=?"u8) < 0 && !octets.ContainsAny("\n\e"u8)
            ? Encoding.ASCII.GetString(octets)
            : ComposedText.Of(EncodedWords.Decode(FieldText.Unfold(octets), findHint));
    }
}
