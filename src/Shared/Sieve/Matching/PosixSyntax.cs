using System.Globalization;
using System.Text;

namespace MailCluster.Shared.Sieve.Matching;

/// <summary>
/// Translates an extended regular expression (POSIX.1-2017 XBD §9.4) into .NET's syntax. It also accepts GNU's \w, \s
/// and \b, because scripts that were written for Dovecot on Linux use them.
/// </summary>
internal sealed class PosixSyntax
{
    private static readonly Dictionary<string, string> Classes = new()
    {
        ["alpha"] = "A-Za-z",
        ["digit"] = "0-9",
        ["alnum"] = "A-Za-z0-9",
        ["upper"] = "A-Z",
        ["lower"] = "a-z",
        ["xdigit"] = "0-9A-Fa-f",
        ["space"] = @" \t-\r",
        ["blank"] = @" \t",
        ["punct"] = @"!-/:-@\[-`{-~",
        ["print"] = " -~",
        ["graph"] = "!-~",
        ["cntrl"] = @"\x00-\x1F\x7F",
    };

    private readonly string _raw;
    private readonly string _text;
    private readonly StringBuilder _translated = new();
    private int _at;

    private PosixSyntax(string raw) => (_raw, _text) = (raw, RawText.ToText(raw));

    private ReadOnlySpan<char> Rest => _text.AsSpan(_at);

    /// <returns>The .NET pattern, and its size as <see cref="SieveLimits.PatternSize"/> counts it.</returns>
    public static (string Pattern, int Size) Translate(string raw)
    {
        var syntax = new PosixSyntax(raw);
        var size = syntax.ReadAlternatives(depth: 0);
        return (syntax._translated.ToString(), size);
    }

    private int ReadAlternatives(int depth)
    {
        var size = 0;
        while (!Rest.IsEmpty && !(Rest[0] == ')' && depth > 0))
        {
            if (Rest[0] == '|')
            {
                _translated.Append(_text[_at++]);
                size = Bounded(size + 1);
                continue;
            }

            var start = _translated.Length;
            var piece = ReadAtom(depth);
            for (var count = 0; Rest is ['*' or '+' or '?' or '{', ..]; count++)
            {
                // In POSIX a second operator repeats the first. In .NET it would change the first one's meaning.
                if (count > 0)
                {
                    _translated.Insert(start, "(?:").Append(')');
                }

                piece = count < SieveLimits.Nesting ? Bounded((long)piece * ReadRepetition()) : throw TooLarge();
            }

            size = Bounded(size + piece);
        }

        return size;
    }

    private int ReadAtom(int depth)
    {
        var letter = _text[_at++];
        switch (letter)
        {
            case '(':
                _translated.Append('(');
                var size = depth < SieveLimits.Nesting ? ReadAlternatives(depth + 1) : throw TooLarge();
                _translated.Append(Rest.IsEmpty ? throw Invalid("a parenthesis is not closed") : _text[_at++]);
                return size + 1;
            case '[':
                return ReadBracket();
            case '*' or '+' or '?' or '{':
                throw Invalid($"there is nothing before \"{letter}\" to repeat");
            case '\\':
                _translated.Append(Rest.IsEmpty ? throw Invalid("it ends with a backslash") : Escape(_text[_at++]));
                return 1;
            default:
                _translated.Append(letter switch { '.' => ".", '^' => @"\A", '$' => @"\z", _ => Literal(letter) });
                return 1;
        }
    }

    private string Escape(char letter) => letter switch
    {
        >= '1' and <= '9' => throw Invalid("back-references are not supported"),
        'w' or 'W' or 's' or 'S' or 'b' or 'B' => $"\\{letter}",
        '<' or '>' => @"\b",
        _ => Literal(letter),
    };

    /// <summary>Returns how many copies of the atom the automaton needs.</summary>
    private int ReadRepetition()
    {
        if (Rest[0] != '{')
        {
            _translated.Append(_text[_at++]);
            return 1;
        }

        var bounds = Rest.IndexOf('}') is > 1 and var end
            ? Rest[1..end].ToString() : throw Invalid("\"{\" has no count");
        var numbers = bounds.Split(',').Select(digits => digits.Length == 0 ? (int?)null : Count(digits)).ToArray();
        if (numbers.Length > 2 || numbers[0] > numbers[^1])
        {
            throw Invalid("a count in braces is not valid");
        }

        _translated.Append(numbers[0] is null ? "{0" : "{").Append(bounds).Append('}');
        _at += bounds.Length + 2;
        return Math.Max(numbers[^1] ?? (numbers[0] + 1) ?? 1, 1);
    }

    private int Count(string digits) =>
        ushort.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var count)
            ? count : throw Invalid("a count in braces is not valid");

    private int ReadBracket()
    {
        _translated.Append('[').Append(Rest.StartsWith('^') ? _text[_at++].ToString() : "");
        var items = 0;
        for (; items == 0 || !Rest.StartsWith(']'); items = Bounded(items + 1))
        {
            if (Rest.StartsWith("[:"))
            {
                var name = Rest[2..].IndexOf(":]") is >= 0 and var end ? Rest.Slice(2, end).ToString() : "";
                _translated.Append(Classes.GetValueOrDefault(name) ?? throw Invalid("a character class is unknown"));
                _at += name.Length + 4;
                continue;
            }

            var first = ReadBracketCharacter();
            _translated.Append(Literal(first));
            if (Rest is ['-', not ']', ..])
            {
                _at++;
                var last = ReadBracketCharacter();
                _translated.Append('-').Append(last >= first ? Literal(last) : throw Invalid("a range is reversed"));
            }
        }

        _translated.Append(_text[_at++]);
        return 1 + (items / 16);
    }

    /// <summary>A backslash is an ordinary character here (XBD §9.3.5).</summary>
    private char ReadBracketCharacter()
    {
        if (Rest is ['[', '.' or '=', var named, '.' or '=', ']', ..])
        {
            _at += 5;
            return named;
        }

        return Rest.IsEmpty ? throw Invalid("a bracket is not closed") : _text[_at++];
    }

    private static string Literal(char letter) =>
        char.IsAsciiLetterOrDigit(letter) ? letter.ToString() : $"\\u{(int)letter:X4}";

    private int Bounded(long size) => size <= SieveLimits.PatternSize ? (int)size : throw TooLarge();

    private SieveException TooLarge() => new($"The regular expression {RawText.Quote(_raw)} is too large.");

    private SieveException Invalid(string reason) =>
        new($"The regular expression {RawText.Quote(_raw)} is not valid: {reason}.");
}
