using System.Collections.Immutable;
using System.Text;
using MailCluster.Shared.Mime;

namespace MailCluster.Shared.Sieve;

/// <summary>A field of a header, or a line that is not a field, which has an empty name.</summary>
/// <param name="lines">The field as it is written, with its line end, in raw text.</param>
internal sealed class SieveField(string name, string lines, Func<string, string> decode)
{
    public string Name => name;

    public string Lines => lines;

    /// <summary>True for the fields that this delivery adds to the local copy. The stored message lacks them.</summary>
    public bool IsOfDelivery { get; init; }

    /// <summary>The unfolded and trimmed value in raw text.</summary>
    public string Written => field ??= FieldText.Trim(lines[(lines.IndexOf(':') + 1)..]
        .Replace("\r\n", "", StringComparison.Ordinal).Replace("\n", "", StringComparison.Ordinal));

    /// <summary>The value converted to UTF-8 (RFC 5228 §2.7.2), in raw text.</summary>
    public string Decoded => field ??= Decode(Written);

    /// <summary>Converts a piece of the value like <see cref="Decoded"/>.</summary>
    public string Decode(string raw) =>
        Ascii.IsValid(raw) && !raw.Contains("=?", StringComparison.Ordinal) ? raw : RawText.From(decode(raw));

    public bool Is(string other) => name.Length > 0 && Ascii.EqualsIgnoreCase(name, other);
}

/// <summary>The header of a message, as scripts read and edit it (RFC 5293). An edit returns a new header.</summary>
internal sealed class SieveHeader
{
    private const int LineLength = 78;
    private const int WordLengthMax = 900;

    /// <summary>In base64 this makes an encoded word of 64 characters (RFC 2047 §2).</summary>
    private const int EncodedWordBytes = 39;

    private readonly Func<string, string> _decode;

    private SieveHeader(ImmutableArray<SieveField> fields, Func<string, string> decode) =>
        (Fields, _decode) = (fields, decode);

    public ImmutableArray<SieveField> Fields { get; }

    /// <summary>The number of bytes, without the empty line that ends the header.</summary>
    public int Length => Fields.Sum(static one => one.Lines.Length);

    /// <param name="message">The start of a message. It is read up to its first empty line.</param>
    /// <param name="decode">Converts a value in raw text, with its encoded words, to ordinary text.</param>
    public static SieveHeader Parse(ReadOnlySpan<byte> message, Func<string, string> decode)
    {
        var fields = ImmutableArray.CreateBuilder<SieveField>();
        while (HeaderSection.FieldLength(message) is > 0 and var length)
        {
            var name = Encoding.Latin1.GetString(HeaderSection.NameOf(message));
            fields.Add(new(name, Encoding.Latin1.GetString(message[..length]), decode));
            message = message[length..];
        }

        return new(fields.ToImmutable(), decode);
    }

    /// <summary>RFC 5322 §3.6.8.</summary>
    public static bool IsFieldName(ReadOnlySpan<char> name) =>
        !name.IsEmpty && !name.ContainsAnyExceptInRange('!', '~') && !name.Contains(':');

    /// <summary>Returns the header without the empty line that ends it. Unedited fields keep their bytes.</summary>
    public byte[] ToBytes() => FieldText.Bytes(string.Concat(Fields.Select(static one => one.Lines)));

    /// <param name="value">Raw text. A line break in it becomes a space, so it cannot start another field.</param>
    public SieveHeader Add(string name, string value, bool isLast)
    {
        var added = new SieveField(name, Fold(name, RawText.From(RawText.ToLine(value))), _decode);
        if (!isLast)
        {
            return new(Fields.Insert(0, added), _decode);
        }

        var fields = Fields is [.., { Lines: not [.., '\n'] } open]
            ? Fields.SetItem(Fields.Length - 1, new(open.Name, open.Lines + "\r\n", _decode))
            : Fields;
        return new(fields.Add(added), _decode);
    }

    /// <summary>Returns the header of the local copy that has these <see cref="Mailboxes.DeliveryFields"/>.</summary>
    public SieveHeader WithDelivery(string fields) => new(
        Fields.InsertRange(
            Fields is [var path, ..] && path.Is("Return-Path") ? 1 : 0,
            Parse(Encoding.UTF8.GetBytes(fields), _decode).Fields
                .Select(field => new SieveField(field.Name, field.Lines, _decode) { IsOfDelivery = true })),
        _decode);

    public SieveHeader Remove(HashSet<SieveField> removed) =>
        removed.Count == 0 ? this : new(Fields.RemoveAll(removed.Contains), _decode);

    private static string Fold(string name, string value)
    {
        var words = value.Split(' ');
        var isPlain = Ascii.IsValid(value) && words.All(static word => word.Length <= WordLengthMax)
            && !value.Contains(new string(' ', LineLength), StringComparison.Ordinal);
        var lines = new StringBuilder(name).Append(':');
        var (lineStart, isFirst) = (0, true);
        foreach (var word in isPlain ? words : EncodedWords(value))
        {
            if (!isFirst && word.Length > 0 && lines.Length - lineStart + 1 + word.Length > LineLength)
            {
                lineStart = lines.Append("\r\n").Length;
            }

            lines.Append(' ').Append(word);
            isFirst = false;
        }

        return lines.Append("\r\n").ToString();
    }

    private static IEnumerable<string> EncodedWords(string value)
    {
        for (var at = 0; at < value.Length;)
        {
            var piece = RawText.Truncate(
                value.Substring(at, Math.Min(EncodedWordBytes + 1, value.Length - at)), EncodedWordBytes);
            yield return $"=?utf-8?B?{Convert.ToBase64String(FieldText.Bytes(piece))}?=";
            at += piece.Length;
        }
    }
}
