using System.Buffers;
using System.Text;
using System.Text.Unicode;

namespace MailCluster.Calendars.Content;

/// <summary>A parameter of a content line. <paramref name="Raw"/> is the text after "=", with its quotes.</summary>
internal readonly record struct ContentParameter(string Name, string Raw)
{
    /// <summary>The text before <see cref="Raw"/> as it was read, if that is not the name and "=".</summary>
    public string? Written { get; init; }

    /// <summary>The values without quotes, decoded by RFC 6868.</summary>
    public IEnumerable<string> Values
    {
        get
        {
            var (from, quoted) = (0, false);
            for (var i = 0; i <= Raw.Length; i++)
            {
                if (i == Raw.Length || (Raw[i] == ',' && !quoted))
                {
                    yield return Decode(Raw[from..i].Trim('"'));
                    from = i + 1;
                }
                else if (Raw[i] == '"')
                {
                    quoted = !quoted;
                }
            }
        }
    }

    public string Value => Raw.AsSpan().ContainsAny('"', '^') ? string.Join(',', Values) : Raw;

    public static ContentParameter Create(string name, string value)
    {
        var encoded = value.Replace("^", "^^", StringComparison.Ordinal).ReplaceLineEndings("^n")
            .Replace("\"", "^'", StringComparison.Ordinal);
        return new(name, encoded.AsSpan().ContainsAny(';', ':', ',') ? $"\"{encoded}\"" : encoded);
    }

    private static string Decode(string value) => !value.Contains('^', StringComparison.Ordinal)
        ? value
        : string.Join('^', value.Split("^^").Select(part =>
            part.Replace("^n", "\n", StringComparison.Ordinal).Replace("^'", "\"", StringComparison.Ordinal)));
}

/// <summary>
/// An immutable content line of iCalendar (RFC 5545 §3.1) or vCard (RFC 6350 §3.3). It keeps the bytes that it was
/// read from, and decodes its parameters and value when they are first used.
/// </summary>
internal sealed class ContentLine
{
    private const int FoldAt = 75;

    private static readonly SearchValues<byte> _nameBytes =
        SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_."u8);

    private readonly ReadOnlyMemory<byte> _unfolded;
    private readonly int _nameEnd;
    private readonly int _colon;
    private ContentParameter[]? _parameters;
    private string? _value;

    public ContentLine(ReadOnlyMemory<byte> raw, ReadOnlyMemory<byte> unfolded)
    {
        Raw = raw;
        _unfolded = unfolded;
        var text = unfolded.Span;
        _nameEnd = text.IndexOfAnyExcept(_nameBytes);
        _colon = _nameEnd > 0 && text[_nameEnd] is (byte)':' or (byte)';' ? Unquoted(text, _nameEnd, ':') : -1;
        if (_colon < 0)
        {
            (Name, _parameters, _value) = ("", [], "");
            return;
        }

        var dot = text[.._nameEnd].LastIndexOf((byte)'.');
        Group = dot < 0 ? null : Encoding.ASCII.GetString(text[..dot]);
        Name = Encoding.ASCII.GetString(text[(dot + 1).._nameEnd]).ToUpperInvariant();
    }

    /// <summary>The bytes as they were read, with folds, the line end and any empty lines that follow.</summary>
    public ReadOnlyMemory<byte> Raw { get; }

    /// <summary>The name in upper case. It is empty if the line is malformed.</summary>
    public string Name { get; }

    /// <summary>The vCard group, such as "item1".</summary>
    public string? Group { get; }

    /// <summary>The value with its backslash escapes.</summary>
    public string Value => _value ??= Encoding.UTF8.GetString(_unfolded.Span[(_colon + 1)..]);

    /// <summary>The value read as TEXT (RFC 5545 §3.3.11).</summary>
    public string Text => Unescape(Value);

    public IReadOnlyList<ContentParameter> Parameters => _parameters ??= ReadParameters();

    /// <summary>Whether the line is UTF-8 once it is unfolded.</summary>
    public bool IsUtf8 => Utf8.IsValid(_unfolded.Span);

    /// <summary>Creates a line from a value that is already escaped.</summary>
    public static ContentLine Create(string name, string value, params IEnumerable<ContentParameter> parameters)
    {
        var text = new StringBuilder(name);
        foreach (var parameter in parameters)
        {
            text.Append(';').Append(parameter.Written ?? $"{parameter.Name}=").Append(parameter.Raw);
        }

        // A line break in a value would start another property.
        text.Append(':').Append(value).Replace("\r", "").Replace("\n", "\\n");
        var unfolded = Encoding.UTF8.GetBytes(text.ToString());
        return new(Fold(unfolded), unfolded);
    }

    public static ContentLine CreateText(string name, string text) => Create(name, Escape(text));

    public static string Escape(string text) => text.Replace("\\", "\\\\", StringComparison.Ordinal)
        .Replace(";", "\\;", StringComparison.Ordinal).Replace(",", "\\,", StringComparison.Ordinal)
        .Replace("\r\n", "\n", StringComparison.Ordinal).Replace("\n", "\\n", StringComparison.Ordinal);

    public static string Unescape(string value)
    {
        if (!value.Contains('\\', StringComparison.Ordinal))
        {
            return value;
        }

        var text = new StringBuilder(value.Length);
        for (var i = 0; i < value.Length; i++)
        {
            var escaped = value[i] == '\\' && i + 1 < value.Length;
            var c = escaped ? value[++i] : value[i];
            text.Append(escaped && c is 'n' or 'N' ? '\n' : c);
        }

        return text.ToString();
    }

    /// <summary>Returns the value of the first parameter with this upper-case name.</summary>
    public string? Parameter(string name)
    {
        foreach (var parameter in _parameters ??= ReadParameters())
        {
            if (parameter.Name == name)
            {
                return parameter.Value;
            }
        }

        return null;
    }

    public bool HasParameter(string name, string value) =>
        string.Equals(Parameter(name), value, StringComparison.OrdinalIgnoreCase);

    public ContentLine WithValue(string value) => Create(FullName, value, Parameters);

    /// <summary>Returns the same text with CRLF and standard folds. The line must be UTF-8.</summary>
    public ContentLine Refolded() => new(Fold(_unfolded.Span), _unfolded);

    /// <summary>Sets a parameter, or removes it if <paramref name="value"/> is null.</summary>
    public ContentLine WithParameter(string name, string? value)
    {
        if (Parameter(name) == value)
        {
            return this;
        }

        var others = Parameters.Where(parameter => parameter.Name != name);
        return Create(FullName, Value, value is null ? others : others.Append(ContentParameter.Create(name, value)));
    }

    public override string ToString() => Encoding.UTF8.GetString(_unfolded.Span);

    private string FullName => Group is null ? Name : $"{Group}.{Name}";

    private static int Unquoted(ReadOnlySpan<byte> text, int from, char wanted)
    {
        var quoted = false;
        for (var i = from; i < text.Length; i++)
        {
            if (text[i] == '"')
            {
                quoted = !quoted;
            }
            else if (text[i] == wanted && !quoted)
            {
                return i;
            }
        }

        return -1;
    }

    private static byte[] Fold(ReadOnlySpan<byte> rest)
    {
        var folded = new ArrayBufferWriter<byte>(rest.Length + (rest.Length / 16) + 2);
        for (var room = FoldAt; rest.Length > room; room = FoldAt - 1)
        {
            var length = room;
            while ((rest[length] & 0xC0) == 0x80)
            {
                length--;
            }

            folded.Write(rest[..length]);
            folded.Write("\r\n "u8);
            rest = rest[length..];
        }

        folded.Write(rest);
        folded.Write("\r\n"u8);
        return folded.WrittenSpan.ToArray();
    }

    private ContentParameter[] ReadParameters()
    {
        if (_nameEnd == _colon)
        {
            return [];
        }

        var parameters = new List<ContentParameter>(2);
        var text = _unfolded.Span[.._colon];
        for (var from = _nameEnd + 1; from < text.Length;)
        {
            var end = Unquoted(text, from, ';') is >= 0 and var next ? next : text.Length;
            var part = text[from..end];
            from = end + 1;
            if (part.IsEmpty)
            {
                continue;
            }

            // vCard 2.1 writes types without a name, as in TEL;CELL.
            var equals = part.IndexOf((byte)'=');
            var name = equals < 0 ? "TYPE" : Encoding.UTF8.GetString(part[..equals]).ToUpperInvariant();
            parameters.Add(new(name, Encoding.UTF8.GetString(part[(equals + 1)..]))
            {
                Written = equals >= 0 && Ascii.Equals(part[..equals], name)
                    ? null
                    : Encoding.UTF8.GetString(part[..(equals + 1)]),
            });
        }

        return [.. parameters];
    }
}
