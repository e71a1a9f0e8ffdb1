using System.Buffers;
using System.Globalization;
using System.Text;

namespace MailCluster.Shared.Sieve.Syntax;

internal enum SieveTokenKind
{
    End,
    Identifier,
    Tag,
    Number,
    String,
    Mark,
}

/// <param name="Text">Identifiers and tags are in lower case, and a tag has no colon.</param>
internal readonly record struct SieveToken(SieveTokenKind Kind, string Text, int Line, long Number = 0)
{
    public bool Is(char mark) => Kind == SieveTokenKind.Mark && Text[0] == mark;

    public string Description => Kind switch
    {
        SieveTokenKind.End => "the end of the script",
        SieveTokenKind.String => $"the string {RawText.Quote(Text)}",
        SieveTokenKind.Tag => RawText.Quote($":{Text}"),
        _ => RawText.Quote(Text),
    };
}

/// <summary>
/// Splits a script into the tokens of RFC 5228 §8.1. A bare line feed counts as CRLF. Comments may be in any 8-bit
/// encoding, as that grammar allows.
/// </summary>
internal sealed class SieveLexer
{
    private const string NotUtf8 = "The script is not valid UTF-8. Save it as UTF-8.";

    private readonly string _text;
    private int _at;
    private int _line = 1;

    private SieveLexer(string text) => _text = text;

    public static SieveLexer Of(ReadOnlySpan<byte> source)
    {
        if (source.Length > SieveLimits.ScriptBytes)
        {
            throw new SieveException($"The script is larger than {SieveLimits.ScriptBytes / 1024} KiB.", 1);
        }

        if (source is [0xFF, 0xFE, ..] or [0xFE, 0xFF, ..])
        {
            throw new SieveException("The script is in UTF-16. Save it as UTF-8.", 1);
        }

        source = Mime.HeaderSection.WithoutByteOrderMark(source);
        var text = Encoding.Latin1.GetString(source).Replace("\r\n", "\n", StringComparison.Ordinal);
        if (text.AsSpan().IndexOfAny('\0', '\r') is >= 0 and var bad)
        {
            throw new SieveException(
                text[bad] == '\r'
                    ? "The line ends with a carriage return alone. Save the script with CRLF or LF line ends."
                    : "The script contains a NUL character. Save it as UTF-8 text.",
                text.AsSpan(0, bad).Count('\n') + 1);
        }

        return new(text);
    }

    public SieveToken Next()
    {
        SkipSpaceAndComments();
        var line = _line;
        if (_at == _text.Length)
        {
            return new(SieveTokenKind.End, "", line);
        }

        switch (_text[_at])
        {
            case '"':
                return new(SieveTokenKind.String, InUtf8(ReadQuoted(), line), line);
            case >= '0' and <= '9':
                return ReadNumber();
            case ':':
                _at++;
                return new(SieveTokenKind.Tag, ReadIdentifier(), line);
            case '[' or ']' or '(' or ')' or '{' or '}' or ',' or ';':
                return new(SieveTokenKind.Mark, _text[_at++].ToString(), line);
        }

        var name = ReadIdentifier();
        return name == "text" && Rest.StartsWith(':')
            ? new(SieveTokenKind.String, InUtf8(ReadMultiLine(), line + 1), line)
            : new(SieveTokenKind.Identifier, name, line);
    }

    private ReadOnlySpan<char> Rest => _text.AsSpan(_at);

    /// <param name="line">The line on which the text starts.</param>
    private static string InUtf8(string raw, int line)
    {
        ReadOnlySpan<byte> bytes = Ascii.IsValid(raw) ? [] : Encoding.Latin1.GetBytes(raw);
        var valid = 0;
        while (Rune.DecodeFromUtf8(bytes[valid..], out _, out var length) == OperationStatus.Done)
        {
            valid += length;
        }

        return valid == bytes.Length ? raw : throw new SieveException(NotUtf8, line + bytes[..valid].Count((byte)'\n'));
    }

    private void Advance(int length)
    {
        _line += Rest[..length].Count('\n');
        _at += length;
    }

    private ReadOnlySpan<char> ReadLine()
    {
        var line = Rest.IndexOf('\n') is >= 0 and var end ? Rest[..end] : Rest;
        Advance(Math.Min(line.Length + 1, Rest.Length));
        return line;
    }

    private void SkipSpaceAndComments()
    {
        while (true)
        {
            Advance(Rest.Length - Rest.TrimStart(" \t\n").Length);
            if (Rest.StartsWith('#'))
            {
                ReadLine();
            }
            else if (Rest.StartsWith("/*"))
            {
                Advance(Rest[2..].IndexOf("*/") is >= 0 and var end
                    ? end + 4 : throw new SieveException("The comment that starts here is not closed.", _line));
            }
            else
            {
                return;
            }
        }
    }

    private string ReadIdentifier()
    {
        var start = _at;
        while (_at < _text.Length
            && (char.IsAsciiLetter(_text[_at]) || _text[_at] == '_' || (_at > start && char.IsAsciiDigit(_text[_at]))))
        {
            _at++;
        }

        if (_at > start)
        {
            return RawText.Lower(_text[start.._at]);
        }

        if (Rest.IsEmpty || (_at > 0 && _text[_at - 1] == ':'))
        {
            throw new SieveException("A colon must be followed by the name of an option.", _line);
        }

        var letter = Rune.GetRuneAt(RawText.ToText(_text.Substring(_at, Math.Min(4, Rest.Length))), 0);
        if (letter == Rune.ReplacementChar)
        {
            throw new SieveException(NotUtf8, _line);
        }

        var shown = Rune.IsControl(letter) ? "" : $"{letter} ";
        var hint = letter.Value is '\'' or (>= 0x2018 and <= 0x201E) ? " Strings need straight double quotes." : "";
        throw new SieveException($"The character {shown}(U+{letter.Value:X4}) is not allowed here.{hint}", _line);
    }

    private SieveToken ReadNumber()
    {
        var digits = Rest.IndexOfAnyExceptInRange('0', '9') is >= 0 and var end ? Rest[..end] : Rest;
        _at += digits.Length;
        var shift = Rest.IsEmpty ? 0 : 10 * ("kmg".IndexOf((char)(Rest[0] | 0x20)) + 1);
        _at += shift > 0 ? 1 : 0;
        return long.TryParse(digits, CultureInfo.InvariantCulture, out var number) && number <= long.MaxValue >> shift
            ? new(SieveTokenKind.Number, digits.ToString(), _line, number << shift)
            : throw new SieveException("The number is too large.", _line);
    }

    private string ReadQuoted()
    {
        var text = new StringBuilder();
        for (var at = _at + 1; at < _text.Length; at++)
        {
            if (_text[at] == '"')
            {
                Advance(at + 1 - _at);
                return text.Replace("\n", "\r\n").ToString();
            }

            // RFC 5228 §2.4.2: a backslash before any character stands for that character.
            text.Append(_text[at] == '\\' && at + 1 < _text.Length ? _text[++at] : _text[at]);
        }

        throw new SieveException("The string that starts here is not closed.", _line);
    }

    private string ReadMultiLine()
    {
        var first = _line;
        if (ReadLine()[1..].TrimStart(" \t") is not ([] or ['#', ..]))
        {
            throw new SieveException("The text must start on the line after \"text:\".", first);
        }

        var text = new StringBuilder();
        while (!Rest.IsEmpty)
        {
            var line = ReadLine();
            if (line is ".")
            {
                return text.ToString();
            }

            text.Append(line.StartsWith("..") ? line[1..] : line).Append("\r\n");
        }

        throw new SieveException("The text that starts here must end with a line that has only a dot.", first);
    }
}
