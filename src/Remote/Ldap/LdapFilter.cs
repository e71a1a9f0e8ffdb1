using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Formats.Asn1;
using System.Globalization;
using System.Text;

namespace MailCluster.Remote.Ldap;

/// <summary>A search filter, held in its wire form (RFC 4511 §4.5.1.7).</summary>
internal sealed class LdapFilter
{
    public const int LengthMax = 16 * 1024;
    public const int DepthMax = 32;

    private const int AndTag = 0;
    private const int OrTag = 1;
    private const int NotTag = 2;
    private const int EqualTag = 3;
    private const int SubstringsTag = 4;
    private const int GreaterTag = 5;
    private const int LessTag = 6;
    private const int PresentTag = 7;
    private const int ApproximateTag = 8;
    private const int ExtensibleTag = 9;

    private static readonly SearchValues<char> NameCharacters =
        SearchValues.Create("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.;");

    private LdapFilter(AsnWriter writer) => Encoded = writer.Encode();

    public ReadOnlyMemory<byte> Encoded { get; }

    /// <summary>The value is sent as bytes and is never parsed, so it needs no escaping.</summary>
    public static LdapFilter Equal(string attribute, ReadOnlySpan<byte> value)
    {
        var writer = new AsnWriter(AsnEncodingRules.BER);
        WriteComparison(writer, EqualTag, attribute, value);
        return new(writer);
    }

    public static LdapFilter Both(LdapFilter first, LdapFilter second)
    {
        var writer = new AsnWriter(AsnEncodingRules.BER);
        using (writer.PushSequence(Tag(AndTag)))
        {
            writer.WriteEncodedValue(first.Encoded.Span);
            writer.WriteEncodedValue(second.Encoded.Span);
        }

        return new(writer);
    }

    /// <summary>
    /// Parses the string form (RFC 4515 §3). It also accepts what ldapsearch and Active Directory's tools accept: a
    /// filter without its outer parentheses, white space between filters, "(!a=b)", and "\(" for "\28".
    /// </summary>
    /// <exception cref="FormatException">The message names the fault and its position.</exception>
    public static LdapFilter Parse(string text)
    {
        if (text.Length > LengthMax)
        {
            throw new FormatException($"A filter has at most {LengthMax} characters.");
        }

        var parser = new Parser(text.Trim());
        parser.ReadAll();
        return new(parser.Writer);
    }

    public static bool TryParse(string text, [NotNullWhen(false)] out string? fault)
    {
        try
        {
            _ = Parse(text);
            fault = null;
            return true;
        }
        catch (FormatException e)
        {
            fault = e.Message;
            return false;
        }
    }

    /// <summary>Accepts a name or an OID, with options (RFC 4512 §2.5).</summary>
    public static bool IsAttribute(ReadOnlySpan<char> name) =>
        name.Length is > 0 and <= 256 && char.IsAsciiLetterOrDigit(name[0]) && !name.ContainsAnyExcept(NameCharacters);

    private static Asn1Tag Tag(int number) => new(TagClass.ContextSpecific, number);

    private static void WriteComparison(AsnWriter writer, int tag, string attribute, ReadOnlySpan<byte> value)
    {
        using var item = writer.PushSequence(Tag(tag));
        writer.WriteOctetString(Encoding.ASCII.GetBytes(attribute));
        writer.WriteOctetString(value);
    }

    private sealed class Parser(string text)
    {
        private int _at;

        public AsnWriter Writer { get; } = new(AsnEncodingRules.BER);

        private char Next => _at < text.Length ? text[_at] : '\0';

        public void ReadAll()
        {
            ReadOptionalParentheses(0);
            if (_at < text.Length)
            {
                throw Fault(Next == '(' ? "the end; combine filters as in (&(a=1)(b=2))" : "the end");
            }
        }

        private void ReadOptionalParentheses(int depth)
        {
            if (Next == '(')
            {
                ReadFilter(depth);
            }
            else
            {
                ReadComponent(depth);
            }
        }

        private void ReadFilter(int depth)
        {
            Expect('(');
            SkipSpace();
            ReadComponent(depth);
            Expect(')');
            SkipSpace();
        }

        private void ReadComponent(int depth)
        {
            if (depth >= DepthMax)
            {
                throw new FormatException($"A filter has at most {DepthMax} levels.");
            }

            var tag = Next switch { '&' => AndTag, '|' => OrTag, '!' => NotTag, _ => -1 };
            if (tag < 0)
            {
                ReadItem();
                return;
            }

            _at++;
            SkipSpace();

            // A scope that is disposed during an exception would hide it, so these are closed by hand.
            _ = Writer.PushSequence(Tag(tag));
            if (tag == NotTag)
            {
                ReadOptionalParentheses(depth + 1);
            }
            else
            {
                do
                {
                    ReadFilter(depth + 1);
                }
                while (Next == '(');
            }

            Writer.PopSequence(Tag(tag));
        }

        private void ReadItem()
        {
            var attribute = Next == ':' ? "" : ReadName("an attribute name");
            if (Next == ':')
            {
                ReadExtensible(attribute);
                return;
            }

            var tag = Next switch { '>' => GreaterTag, '<' => LessTag, '~' => ApproximateTag, _ => EqualTag };
            _at += tag == EqualTag ? 0 : 1;
            Expect('=');
            List<byte[]> parts = [ReadValue()];
            while (tag == EqualTag && Next == '*')
            {
                _at++;
                parts.Add(ReadValue());
            }

            if (parts is [var value])
            {
                WriteComparison(Writer, tag, attribute, value);
            }
            else if (parts.TrueForAll(static part => part.Length == 0))
            {
                Writer.WriteOctetString(Encoding.ASCII.GetBytes(attribute), Tag(PresentTag));
            }
            else
            {
                WriteSubstrings(attribute, parts);
            }
        }

        private void WriteSubstrings(string attribute, List<byte[]> parts)
        {
            using var item = Writer.PushSequence(Tag(SubstringsTag));
            Writer.WriteOctetString(Encoding.ASCII.GetBytes(attribute));
            using var list = Writer.PushSequence();
            for (var index = 0; index < parts.Count; index++)
            {
                if (parts[index].Length > 0)
                {
                    // The tags are initial [0], any [1] and final [2].
                    Writer.WriteOctetString(parts[index], Tag(index == 0 ? 0 : index < parts.Count - 1 ? 1 : 2));
                }
            }
        }

        private void ReadExtensible(string attribute)
        {
            var inDn = text.AsSpan(_at).StartsWith(":dn:", StringComparison.OrdinalIgnoreCase);
            _at += inDn ? 4 : 1;
            var rule = "";
            if (Next != '=' || attribute.Length == 0)
            {
                rule = ReadName("a matching rule");
                Expect(':');
            }

            Expect('=');
            var value = ReadValue();
            using var item = Writer.PushSequence(Tag(ExtensibleTag));
            if (rule.Length > 0)
            {
                Writer.WriteOctetString(Encoding.ASCII.GetBytes(rule), Tag(1));
            }

            if (attribute.Length > 0)
            {
                Writer.WriteOctetString(Encoding.ASCII.GetBytes(attribute), Tag(2));
            }

            Writer.WriteOctetString(value, Tag(3));
            if (inDn)
            {
                Writer.WriteBoolean(true, Tag(4));
            }
        }

        private string ReadName(string what)
        {
            var length = text.AsSpan(_at).IndexOfAnyExcept(NameCharacters);
            var name = length < 0 ? text[_at..] : text.Substring(_at, length);
            if (!IsAttribute(name))
            {
                throw Fault(what);
            }

            _at += name.Length;
            return name;
        }

        private byte[] ReadValue()
        {
            var value = new List<byte>();
            while (true)
            {
                var length = text.AsSpan(_at).IndexOfAny("()*\\\0");
                length = length < 0 ? text.Length - _at : length;
                value.AddRange(Encoding.UTF8.GetBytes(text, _at, length));
                _at += length;
                if (Next != '\\')
                {
                    return [.. value];
                }

                _at++;
                if (_at + 1 < text.Length && char.IsAsciiHexDigit(Next) && char.IsAsciiHexDigit(text[_at + 1]))
                {
                    value.Add(byte.Parse(text.AsSpan(_at, 2), NumberStyles.HexNumber, CultureInfo.InvariantCulture));
                    _at += 2;
                }
                else if (Next is '(' or ')' or '*' or '\\')
                {
                    value.Add((byte)text[_at++]);
                }
                else
                {
                    throw Fault("two hexadecimal digits; write a backslash as \\5c");
                }
            }
        }

        private void SkipSpace()
        {
            while (char.IsWhiteSpace(Next))
            {
                _at++;
            }
        }

        private void Expect(char wanted)
        {
            if (Next != wanted)
            {
                throw Fault(wanted == ')' && Next is '(' or '*'
                    ? "\")\"; in a value, write ( as \\28, ) as \\29 and * as \\2a" : $"\"{wanted}\"");
            }

            _at++;
        }

        private FormatException Fault(string expected) => new(
            _at < text.Length ? $"At character {_at + 1}, expected {expected}." : $"At the end, expected {expected}.");
    }
}
