using System.Buffers;
using System.Buffers.Text;
using System.Collections.Immutable;
using System.Text;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Shared.Imap;

/// <summary>
/// The rest of a command, literals in their places (RFC 9051 §9). Each Try… takes what it names or leaves everything as
/// it was; what it gives is bounded by the command.
/// </summary>
internal ref struct ImapArguments(ReadOnlySpan<byte> text)
{
    private static readonly SearchValues<byte> AtomText = Printable("(){%*\"\\]");

    /// <summary>ASTRING-CHAR and "%", "*" and "\", which scripts leave unquoted in names and search strings.</summary>
    private static readonly SearchValues<byte> AStringText = Printable("(){\"");

    private readonly ReadOnlySpan<byte> _text = text;
    private ReadOnlySpan<byte> _rest = text;

    /// <summary>Trailing spaces are ignored.</summary>
    public readonly bool IsAtEnd => !_rest.ContainsAnyExcept((byte)' ');

    /// <summary>What has not been taken yet.</summary>
    public readonly ReadOnlySpan<byte> Rest => _rest;

    public readonly bool IsNext(byte octet) => !_rest.IsEmpty && _rest[0] == octet;

    /// <summary>Spaces on the inner side of a parenthesis are taken with it.</summary>
    public bool TryTake(byte octet)
    {
        var rest = octet == ')' ? _rest.TrimStart((byte)' ') : _rest;
        if (!rest.StartsWith(octet))
        {
            return false;
        }

        _rest = octet == '(' ? rest[1..].TrimStart((byte)' ') : rest[1..];
        return true;
    }

    /// <summary>
    /// Takes the separator before another argument. As in Dovecot, it may be several spaces, or none after a list or a
    /// quoted string. Returns false at the end of a list or of the command.
    /// </summary>
    public bool TryTakeSpace()
    {
        _rest = _rest.TrimStart((byte)' ');
        return _rest is [not (byte)')', ..] && _text[..^_rest.Length] is [.., (byte)' ' or (byte)')' or (byte)'"'];
    }

    /// <summary>A keyword in either case that ends here.</summary>
    public bool TryTakeWord(ReadOnlySpan<byte> word)
    {
        if (_rest.Length < word.Length || !Ascii.EqualsIgnoreCase(_rest[..word.Length], word)
            || (_rest.Length > word.Length && AtomText.Contains(_rest[word.Length])))
        {
            return false;
        }

        _rest = _rest[word.Length..];
        return true;
    }

    public bool TryTakeAtom(out string atom) => TryTakeAll(AtomText, out atom);

    /// <summary>The characters of an atom without "[": names of fetch items are followed by it.</summary>
    public bool TryTakeItem(out string item)
    {
        var end = _rest.IndexOfAnyExcept(AtomText);
        var length = end < 0 ? _rest.Length : end;
        var bracket = _rest[..length].IndexOfAny((byte)'[', (byte)'<');
        length = bracket < 0 ? length : bracket;
        item = Encoding.ASCII.GetString(_rest[..length]).ToUpperInvariant();
        _rest = _rest[length..];
        return length > 0;
    }

    /// <summary>number (RFC 9051 §9): up to 4,294,967,295.</summary>
    public bool TryTakeNumber(out uint number)
    {
        var isNumber = TryTakeNumber64(out var value) && value <= uint.MaxValue;
        number = isNumber ? (uint)value : 0;
        return isNumber;
    }

    /// <summary>number64 and mod-sequence-value: up to 63 bits.</summary>
    public bool TryTakeNumber64(out long number)
    {
        number = 0;
        if (_rest.IsEmpty || !char.IsAsciiDigit((char)_rest[0])
            || !Utf8Parser.TryParse(_rest, out number, out var consumed))
        {
            return false;
        }

        _rest = _rest[consumed..];
        return true;
    }

    /// <summary>string: quoted or a literal.</summary>
    public bool TryTakeString(out byte[] octets)
    {
        octets = [];
        return IsNext((byte)'"') ? TryTakeQuoted(ref octets)
            : (IsNext((byte)'{') || _rest.StartsWith("~{"u8)) && TryTakeLiteral(ref octets);
    }

    /// <summary>astring: a string, or text that needs no quotes.</summary>
    public bool TryTakeAString(out byte[] octets)
    {
        if (TryTakeString(out octets))
        {
            return true;
        }

        var end = _rest.IndexOfAnyExcept(AStringText);
        octets = _rest[..(end < 0 ? _rest.Length : end)].ToArray();
        _rest = _rest[octets.Length..];
        return octets.Length > 0;
    }

    public bool TryTakeText(out string text)
    {
        var isTaken = TryTakeAString(out var octets);
        text = ToText(octets);
        return isTaken;
    }

    /// <summary>
    /// mailbox: in modified UTF-7 (RFC 3501 §5.1.3), or in UTF-8, which stands in quotes only (RFC 9051 §5.1) and is
    /// taken from everybody.
    /// </summary>
    /// <param name="name">Null: its encoding is broken.</param>
    public bool TryTakeFolder(bool isUtf8, out string? name)
    {
        var isTaken = TryTakeAString(out var octets);
        name = ToFolder(octets, isUtf8);
        return isTaken;
    }

    /// <summary>sequence-set. A trailing comma is ignored, as Dovecot does.</summary>
    public bool TryTakeSet(out SequenceSet set)
    {
        if (TryTake((byte)'$'))
        {
            set = SequenceSet.Saved;
            return true;
        }

        var ranges = ImmutableArray.CreateBuilder<(uint, uint)>();
        var before = _rest;
        do
        {
            if (!TryTakeNumberOrLast(out var first))
            {
                set = new([]);
                _rest = before;
                return false;
            }

            var last = first;
            if (TryTake((byte)':') && !TryTakeNumberOrLast(out last))
            {
                set = new([]);
                _rest = before;
                return false;
            }

            ranges.Add((first, last));
        }
        while (TryTake((byte)',') && _rest is [not ((byte)' ' or (byte)')'), ..]);
        set = new(ranges.ToImmutable());
        return true;
    }

    /// <summary>flag-list, or flags without parentheses as STORE takes them (RFC 3501 §9, store-att-flags).</summary>
    public bool TryTakeFlags(out MessageAttributes flags, out ImmutableArray<string> keywords)
    {
        flags = MessageAttributes.None;
        keywords = [];
        var isList = TryTake((byte)'(');
        var names = new List<string>();
        while (!(isList ? TryTake((byte)')') : IsAtEnd))
        {
            if (!TryTakeFlag(ref flags, names))
            {
                return false;
            }

            _ = TryTakeSpace();
        }

        keywords = [.. names.Distinct(StringComparer.OrdinalIgnoreCase)];
        return true;
    }

    /// <inheritdoc cref="ImapDates.TryReadDateTime"/>
    public bool TryTakeDateTime(out DateTimeOffset? date)
    {
        date = null;
        return TryTakeString(out var octets) && ImapDates.TryReadDateTime(ToText(octets), out date);
    }

    /// <summary>date (RFC 9051 §9): "1-Feb-1994", in quotes or not.</summary>
    public bool TryTakeDate(out DateOnly date)
    {
        date = default;
        return TryTakeText(out var text) && ImapDates.TryReadDate(text, out date);
    }

    private static string ToText(byte[] octets) =>
        System.Text.Unicode.Utf8.IsValid(octets) ? Encoding.UTF8.GetString(octets) : Encoding.Latin1.GetString(octets);

    private static string? ToFolder(byte[] octets, bool isUtf8)
    {
        if (!System.Text.Unicode.Utf8.IsValid(octets))
        {
            return null;
        }

        var text = Encoding.UTF8.GetString(octets);
        return isUtf8 || !Ascii.IsValid(octets) ? text : ModifiedUtf7.Decode(text);
    }

    /// <summary>%x21 to %x7E less these.</summary>
    public static SearchValues<byte> Printable(string without) => SearchValues.Create(
        [.. Enumerable.Range(0x21, 0x5E).Where(octet => !without.Contains((char)octet, StringComparison.Ordinal))
            .Select(static octet => (byte)octet)]);

    private bool TryTakeAll(SearchValues<byte> set, out string text)
    {
        var end = _rest.IndexOfAnyExcept(set);
        text = Encoding.ASCII.GetString(_rest[..(end < 0 ? _rest.Length : end)]);
        _rest = _rest[text.Length..];
        return text.Length > 0;
    }

    private bool TryTakeNumberOrLast(out uint number)
    {
        number = 0;
        return TryTake((byte)'*') || (TryTakeNumber(out number) && number > 0);
    }

    private bool TryTakeFlag(ref MessageAttributes flags, List<string> keywords)
    {
        var isSystem = TryTake((byte)'\\');
        if (!TryTakeAtom(out var name))
        {
            return false;
        }

        if (!isSystem)
        {
            keywords.Add(name);
            return true;
        }

        // \Recent and what is not known cannot be set (RFC 3501 §2.3.2); clients that copy flags send it all the same.
        flags |= ImapFlags.Find(name);
        return true;
    }

    private bool TryTakeQuoted(ref byte[] octets)
    {
        var text = new List<byte>();
        for (var at = 1; at < _rest.Length; at++)
        {
            if (_rest[at] == (byte)'"')
            {
                octets = [.. text];
                _rest = _rest[(at + 1)..];
                return true;
            }

            at += _rest[at] == (byte)'\\' ? 1 : 0;
            if (at < _rest.Length && _rest[at] is not ((byte)'\r' or (byte)'\n' or 0))
            {
                text.Add(_rest[at]);
            }
            else
            {
                return false;
            }
        }

        return false;
    }

    /// <summary>The place of a message that went to the store, and the parenthesis of "UTF8 (…)" behind it.</summary>
    public bool TrySkipMessage()
    {
        var end = _rest.IndexOf("\r\n"u8);
        if (end < 0)
        {
            return false;
        }

        _rest = _rest[(end + 2)..];
        _ = TryTake((byte)')');
        return true;
    }

    /// <summary>As <see cref="ImapCommandText"/> has put it there.</summary>
    private bool TryTakeLiteral(ref byte[] octets)
    {
        var before = _rest;
        _ = TryTake((byte)'~');
        if (TryTake((byte)'{') && TryTakeNumber(out var length) && (TryTake((byte)'+') || true)
            && TryTake((byte)'}') && TryTake((byte)'\r') && TryTake((byte)'\n') && length <= _rest.Length)
        {
            octets = _rest[..(int)length].ToArray();
            _rest = _rest[(int)length..];
            return true;
        }

        _rest = before;
        return false;
    }
}
