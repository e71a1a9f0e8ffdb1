using System.Buffers;
using System.Security.Cryptography;
using System.Text;
using System.Text.Unicode;
using MailCluster.Calendars.Content;
using MailCluster.Shared.Text;
using MimeKit.Encodings;

namespace MailCluster.Calendars.Files;

/// <summary>
/// Rewrites lines in UTF-8, with CRLF, and without quoted-printable or control characters. Other lines keep their text.
/// </summary>
/// <param name="charset">The encoding of text that is neither UTF-8 nor labelled. Null means unknown.</param>
internal sealed class LineCleaner(Encoding? charset)
{
    private const string UnknownCharset =
        "Its text is not in UTF-8. Name the file's character set, such as windows-1251 or shift_jis.";

    private const string MapPosition = "X-APPLE-STRUCTURED-LOCATION";

    private string? _guessed;
    private string? _damaged;
    private bool _hasDroppedPosition;

    public IEnumerable<string> Warnings => new[]
    {
        _guessed is null ? null
            : $"The file is not in UTF-8 and was read as Windows-1252, as in \"{_guessed}\". If that looks wrong, name "
                + "the file's character set.",
        _damaged is null ? null : $"Bytes that are not UTF-8 were left out or replaced, as in \"{_damaged}\".",
        _hasDroppedPosition ? $"Damaged map positions ({MapPosition}) were left out. The locations were kept." : null,
    }.OfType<string>();

    /// <summary>
    /// Returns a digest of the content, which serves as the UID of an item that has none. Properties that change with
    /// every export are left out, so a second export of the same item gets the same UID.
    /// </summary>
    public static string Digest(Component component) => Convert.ToHexStringLower(
        SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', component.Lines
            .Where(static line => line.Name is not
                ("UID" or "DTSTAMP" or "CREATED" or "LAST-MODIFIED" or "REV" or "PRODID" or "VERSION"))
            .Select(static line => Rewrite(line, line.Value, Plain(line.Parameters)).ToString())
            .Order(StringComparer.Ordinal)))),
        0, 16);

    public static ContentLine Rewrite(ContentLine line, string value, IEnumerable<ContentParameter> parameters) =>
        ContentLine.Create(line.Group is null ? line.Name : $"{line.Group}.{line.Name}", value, parameters);

    /// <summary>Returns the parameters with their names in upper case, and without CHARSET.</summary>
    public static IEnumerable<ContentParameter> Plain(IEnumerable<ContentParameter> parameters) =>
        parameters.Where(static each => each.Name != "CHARSET").Select(static each => each with { Written = null });

    /// <summary>vCard 2.1 may give an encoding without the parameter's name, which is then read as a type.</summary>
    public static bool IsEncoding(ContentParameter parameter, string encoding) =>
        parameter.Name is "ENCODING" or "TYPE" && parameter.Raw.Equals(encoding, StringComparison.OrdinalIgnoreCase);

    /// <summary>Returns a clean copy, which lacks the lines that could not be read.</summary>
    public Component Clean(Component component, out string? problem)
    {
        DropBrokenPosition(component);
        problem = component.FindProblem();
        var copy = new Component(component.Name);
        foreach (var line in component.Lines.Where(static line => line.Name.Length > 0))
        {
            if (Clean(line) is { } clean)
            {
                copy.Add(clean);
            }
            else
            {
                problem ??= UnknownCharset;
            }
        }

        foreach (var child in component.Children)
        {
            copy.Add(Clean(child, out var inner));
            problem ??= inner;
        }

        return copy;
    }

    /// <summary>Returns null if the character set cannot be determined.</summary>
    public ContentLine? Clean(ContentLine line)
    {
        var isQuoted = line.Parameters.Any(static parameter => IsEncoding(parameter, "QUOTED-PRINTABLE"));
        var label = line.Parameter("CHARSET");
        if (!isQuoted && line.IsUtf8 && IsTrue(label, line.Value))
        {
            return !line.ToString().Any(IsControl) ? line.Refolded() : Rewrite(
                line, WithoutControls(line.Value),
                line.Parameters.Select(static each => each with { Raw = WithoutControls(each.Raw) }));
        }

        // Parsed again with one character for each byte, so that the value can be decoded after unfolding.
        var raw = line.Raw.Span.TrimStart(Encoding.UTF8.Preamble);
        if (ContentReader.Parse(Encoding.UTF8.GetBytes("BEGIN:X\r\n" + Encoding.Latin1.GetString(raw)))
            is not [{ Lines: [var bytes, ..] }, ..])
        {
            return null;
        }

        var parameters = new List<ContentParameter>();
        foreach (var each in bytes.Parameters.Where(static each => each.Name != "CHARSET"
            && !IsEncoding(each, "QUOTED-PRINTABLE") && !IsEncoding(each, "8BIT")))
        {
            if (Decode(Encoding.Latin1.GetBytes(each.Raw), label: null, isLabelCertain: false) is not { } text)
            {
                return null;
            }

            parameters.Add(each with { Raw = WithoutControls(text) });
        }

        var octets = Encoding.Latin1.GetBytes(bytes.Value);
        return Decode(isQuoted ? Unquote(octets) : octets, label, isQuoted || Ascii.IsValid(octets)) is { } value
            ? Rewrite(line, WithoutControls(value.Replace("\r\n", "\n", StringComparison.Ordinal)), parameters)
            : null;
    }

    private static bool IsControl(char character) => character is < ' ' and not '\t';

    /// <summary>Whether a CHARSET parameter, if there is one, describes the value in UTF-8 too.</summary>
    private static bool IsTrue(string? label, string value) => label is null || IsUtf8Label(label)
        || (Ascii.IsValid(value) && MailCharset.Find(label)?.GetString(Encoding.ASCII.GetBytes(value)) == value);

    private static bool IsUtf8Label(string? label) => label?.ToUpperInvariant() is "UTF-8" or "UTF8";

    /// <summary>Counts the well-formed characters beyond ASCII, and the malformed sequences.</summary>
    private static (int Valid, int Invalid) CountUtf8(ReadOnlySpan<byte> rest)
    {
        var (valid, invalid) = (0, 0);
        while (!rest.IsEmpty)
        {
            var status = Rune.DecodeFromUtf8(rest, out _, out var length);
            invalid += status == OperationStatus.Done ? 0 : 1;
            valid += status == OperationStatus.Done && length > 1 ? 1 : 0;
            rest = rest[length..];
        }

        return (valid, invalid);
    }

    private static byte[] Unquote(byte[] text)
    {
        var decoder = new QuotedPrintableDecoder();
        var output = new byte[decoder.EstimateOutputLength(text.Length)];
        return output[..decoder.Decode(text, 0, text.Length, output)];
    }

    /// <summary>Outlook writes a vertical tab for a line break. Other control characters become spaces.</summary>
    private static string WithoutControls(string text) => !text.AsSpan().ContainsAnyInRange('\0', '\x1F')
        ? text
        : string.Concat(text.Select(static each => each switch
        {
            '\r' or '\n' or '\v' => '\n',
            < ' ' and not '\t' => ' ',
            _ => each,
        }));

    /// <summary>Western text has few accented letters in a row, unlike Cyrillic, Greek or East Asian text.</summary>
    private static bool LooksWestern(byte[] octets)
    {
        var run = 0;
        foreach (var octet in octets)
        {
            run = octet < 0x80 ? 0 : run + 1;
            if (run > 3 || octet is 0x81 or 0x8D or 0x8F or 0x90 or 0x9D)
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>iCloud writes the line breaks of a postal address into this property's parameters unescaped.</summary>
    private void DropBrokenPosition(Component component)
    {
        static bool IsLast(ContentLine line) => line.ToString().Contains(":geo:", StringComparison.Ordinal);
        if (component.Line("") is null)
        {
            return;
        }

        var parts = new HashSet<ContentLine>();
        foreach (var line in component.Lines
            .SkipWhile(static line => !line.ToString().StartsWith(MapPosition, StringComparison.Ordinal)))
        {
            if ((parts.Count > 0 && line.Name.Length > 0 && !IsLast(line)) || (parts.Add(line) && IsLast(line)))
            {
                break;
            }
        }

        if (parts.Any(static line => line.Name.Length == 0))
        {
            component.RemoveLines(parts.Contains);
            _hasDroppedPosition = true;
        }
    }

    /// <summary>Text in another encoding is well-formed UTF-8 only by chance, and only in a few places.</summary>
    private bool IsDamagedUtf8(byte[] octets, string? label)
    {
        var (valid, invalid) = CountUtf8(octets);
        return charset is { CodePage: 65001 } ? valid >= invalid || invalid == 1
            : IsUtf8Label(label) ? valid >= invalid
            : charset is null && valid >= (LooksWestern(octets) ? invalid : 4 * invalid);
    }

    /// <param name="isLabelCertain">False if an editor may have saved the text as UTF-8 and left the label.</param>
    private string? Decode(byte[] octets, string? label, bool isLabelCertain)
    {
        var labelled = MailCharset.Find(label) is { CodePage: not 65001 } found ? found : null;
        if (Utf8.IsValid(octets) && (labelled is null || !isLabelCertain))
        {
            return Encoding.UTF8.GetString(octets);
        }

        if (labelled is null && IsDamagedUtf8(octets, label))
        {
            // Android cuts long values in the middle of a character.
            var repaired = Encoding.UTF8.GetString(octets).TrimEnd('\uFFFD');
            _damaged ??= ContentProblem.Excerpt(repaired);
            return repaired;
        }

        if ((labelled ?? charset) is { } known)
        {
            return known.GetString(octets) is var text && !text.Contains('\uFFFD', StringComparison.Ordinal)
                ? text
                : null;
        }

        if (!LooksWestern(octets))
        {
            return null;
        }

        var guess = MailCharset.Western.GetString(octets);
        _guessed ??= ContentProblem.Excerpt(guess[Math.Max(Array.FindIndex(octets, static b => b > 0x7F) - 20, 0)..]);
        return guess;
    }
}
