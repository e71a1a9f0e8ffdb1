using System.Text;
using MailCluster.Shared.Wire;

namespace MailCluster.Shared.Mime;

/// <summary>Checks field values against RFC 5322, including its obsolete syntax (§4) and UTF-8 (RFC 6532).</summary>
internal static class FieldSyntax
{
    private static ReadOnlySpan<byte> Days => "MonTueWedThuFriSatSun"u8;

    private static ReadOnlySpan<byte> Months => "JanFebMarAprMayJunJulAugSepOctNovDec"u8;

    /// <summary>
    /// Whether the value is a date-time (RFC 5322 §3.3, §4.3) on a day that exists. A wrong day of the week is
    /// tolerated, and so is an unknown zone name, which §4.3 tells readers to treat as -0000.
    /// </summary>
    public static bool IsDate(ReadOnlySpan<byte> value)
    {
        var text = new Tokens(value);
        if (text.Letters() is { IsEmpty: false } weekday && (NumberOf(weekday, Days) == 0 || !text.Take(',')))
        {
            return false;
        }

        var day = text.Number(1, 2);
        var month = NumberOf(text.Letters(), Months);
        var year = text.Number(2, 4);
        year += year switch { < 0 or >= 1000 => 0, < 50 => 2000, _ => 1900 };
        if (month == 0 || year is < 1900 or > 9998
            || day < 1 || day > new DateOnly(year, month, 1).AddMonths(1).AddDays(-1).Day)
        {
            return false;
        }

        if (text.Number(2, 2) is < 0 or > 23 || !text.Take(':') || text.Number(2, 2) is < 0 or > 59
            || (text.Take(':') && text.Number(2, 2) is < 0 or > 60))
        {
            return false;
        }

        var hasZone = text.Take('+') || text.Take('-')
            ? text.Number(4, 4) is >= 0 and var offset && offset % 100 < 60
            : text.Letters().Length is >= 1 and <= 5;
        return hasZone && text.IsAtEnd();
    }

    /// <summary>Whether the value is exactly one msg-id (RFC 5322 §3.6.4, §4.5.4).</summary>
    public static bool IsMessageId(ReadOnlySpan<byte> value)
    {
        var text = new Tokens(value);
        return text.Take('<') && text.DottedWords(mayBeQuoted: true) && text.Take('@')
            && (text.Enclosed('[', ']') || text.DottedWords(mayBeQuoted: false)) && text.Take('>') && text.IsAtEnd();
    }

    /// <returns>The position of a three-letter name in the list, from 1; 0 if it is not there.</returns>
    private static int NumberOf(ReadOnlySpan<byte> name, ReadOnlySpan<byte> names)
    {
        for (var at = 0; at < names.Length; at += 3)
        {
            if (Ascii.EqualsIgnoreCase(name, names.Slice(at, 3)))
            {
                return (at / 3) + 1;
            }
        }

        return 0;
    }

    /// <summary>Reads tokens and skips the comments and folding white space before each (RFC 5322 §3.2.2).</summary>
    private ref struct Tokens(ReadOnlySpan<byte> value)
    {
        private ReadOnlySpan<byte> _rest = value;

        public bool IsAtEnd()
        {
            SkipSpace();
            return _rest.IsEmpty;
        }

        public bool Take(char mark)
        {
            if (IsAtEnd() || _rest[0] != mark)
            {
                return false;
            }

            _rest = _rest[1..];
            return true;
        }

        public ReadOnlySpan<byte> Letters() => Run(static octet => char.IsAsciiLetter((char)octet));

        /// <returns>-1 if the next token is not a number with that many digits.</returns>
        public int Number(int digitsMin, int digitsMax)
        {
            var digits = Run(static octet => char.IsAsciiDigit((char)octet));
            return digits.Length >= digitsMin && digits.Length <= digitsMax
                ? int.Parse(digits, System.Globalization.CultureInfo.InvariantCulture) : -1;
        }

        public bool DottedWords(bool mayBeQuoted)
        {
            do
            {
                if (!(mayBeQuoted && Enclosed('"', '"'))
                    && Run(static octet => octet >= 0x80 || AsciiSets.Atext.Contains(octet)).IsEmpty)
                {
                    return false;
                }
            }
            while (Take('.'));
            return true;
        }

        /// <summary>Takes a quoted string or a domain literal.</summary>
        public bool Enclosed(char open, char close)
        {
            if (IsAtEnd() || _rest[0] != open)
            {
                return false;
            }

            for (var at = 1; at < _rest.Length; at += _rest[at] == '\\' ? 2 : 1)
            {
                if (_rest[at] == close)
                {
                    _rest = _rest[(at + 1)..];
                    return true;
                }
            }

            return false;
        }

        private ReadOnlySpan<byte> Run(Func<byte, bool> belongs)
        {
            SkipSpace();
            var length = 0;
            while (length < _rest.Length && belongs(_rest[length]))
            {
                length++;
            }

            var run = _rest[..length];
            _rest = _rest[length..];
            return run;
        }

        /// <summary>An unclosed comment is not skipped, so nothing after it is valid.</summary>
        private void SkipSpace()
        {
            _rest = _rest.TrimStart(" \t\r\n"u8);
            for (int at = 0, depth = 0; at < _rest.Length && _rest[0] == '('; at++)
            {
                depth += _rest[at] switch { (byte)'(' => 1, (byte)')' => -1, _ => 0 };
                at += _rest[at] == '\\' ? 1 : 0;
                if (depth == 0)
                {
                    _rest = _rest[(at + 1)..].TrimStart(" \t\r\n"u8);
                    at = -1;
                }
            }
        }
    }
}
