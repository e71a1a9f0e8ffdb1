using System.Buffers;
using System.Text;

namespace MailCluster.Calendars.Content;

/// <summary>
/// The lines between BEGIN and END, such as a VEVENT or a VCARD. Writing a component gives the bytes that were read,
/// except for the lines that were edited. Names are passed in upper case.
/// </summary>
internal sealed class Component
{
    private readonly ContentLine _begin;
    private readonly List<ContentLine> _lines = [];
    private readonly List<Component> _children = [];

    // The number of the parent's lines that came before this component, if any of them came after it.
    private int _position = int.MaxValue;
    private ContentLine? _end;

    public Component(string name)
        : this(ContentLine.Create("BEGIN", name)) => _end = ContentLine.Create("END", name);

    public Component(ContentLine begin) => (_begin, Name) = (begin, begin.Value.Trim().ToUpperInvariant());

    public string Name { get; }

    /// <summary>The properties, without those of the children.</summary>
    public IReadOnlyList<ContentLine> Lines => _lines;

    public IReadOnlyList<Component> Children => _children;

    public ContentLine? Line(string name)
    {
        foreach (var line in _lines)
        {
            if (line.Name == name)
            {
                return line;
            }
        }

        return null;
    }

    public IEnumerable<ContentLine> All(string name) => _lines.Where(line => line.Name == name);

    public string? Text(string name) => Line(name)?.Text;

    public bool Has(string name, string value) =>
        string.Equals(Line(name)?.Value.Trim(), value, StringComparison.OrdinalIgnoreCase);

    public Component Add(ContentLine line)
    {
        _lines.Add(line);
        return this;
    }

    public Component Add(string name, string value) => Add(ContentLine.Create(name, value));

    /// <summary>Adds a child. A child that has another parent must be cloned first.</summary>
    public Component Add(Component child)
    {
        child._position = int.MaxValue;
        _children.Add(child);
        return this;
    }

    /// <summary>Replaces the first line of the same name, or adds the line.</summary>
    public Component Set(ContentLine line)
    {
        var index = _lines.FindIndex(other => other.Name == line.Name);
        if (index < 0)
        {
            return Add(line);
        }

        _lines[index] = line;
        return this;
    }

    public Component Set(string name, string value) =>
        Line(name)?.Value == value ? this : Set(ContentLine.Create(name, value));

    public void Replace(ContentLine line, ContentLine replacement) => _lines[_lines.IndexOf(line)] = replacement;

    /// <summary>Replaces each line of this name with the result of <paramref name="edit"/>.</summary>
    public void Edit(string name, Func<ContentLine, ContentLine> edit)
    {
        for (var i = 0; i < _lines.Count; i++)
        {
            if (_lines[i].Name == name)
            {
                _lines[i] = edit(_lines[i]);
            }
        }
    }

    public void Remove(string name) => _lines.RemoveAll(line => line.Name == name);

    public void Remove(Component child) => _children.Remove(child);

    public void RemoveLines(Predicate<ContentLine> match) => _lines.RemoveAll(match);

    public void RemoveChildren(Predicate<Component> match) => _children.RemoveAll(match);

    public Component Clone()
    {
        var copy = new Component(_begin) { _end = _end, _position = _position };
        copy._lines.AddRange(_lines);
        copy._children.AddRange(_children.Select(child => child.Clone()));
        return copy;
    }

    /// <summary>Describes the first syntax error in this component or its children, or returns null.</summary>
    public string? FindProblem()
    {
        if (Line("") is { } malformed)
        {
            return $"The line \"{ContentProblem.Excerpt(malformed.ToString())}\" is not a property.";
        }

        if (Line("BEGIN") is not null)
        {
            return $"Components are nested more than {ContentReader.MaxDepth} deep.";
        }

        if (Line("END") is { } stray)
        {
            return $"END:{ContentProblem.Excerpt(stray.Value)} has no BEGIN.";
        }

        return _children.Select(child => child.FindProblem()).FirstOrDefault(problem => problem is not null)
            ?? (_end is null ? $"BEGIN:{ContentProblem.Excerpt(Name)} has no END." : null);
    }

    /// <summary>The number of bytes that were read for this component, or that were added to it.</summary>
    public int Size => _begin.Raw.Length + (_end?.Raw.Length ?? 0) + _lines.Sum(line => line.Raw.Length)
        + _children.Sum(child => child.Size);

    public byte[] ToBytes()
    {
        var output = new ArrayBufferWriter<byte>(Size + 2);
        Write(output);
        return output.WrittenSpan.ToArray();
    }

    /// <summary>Like <see cref="ToBytes"/>, but every line ends with CRLF (RFC 5545 §3.1).</summary>
    public byte[] ToCrLfBytes()
    {
        ReadOnlySpan<byte> text = ToBytes();
        text = text.StartsWith(Encoding.UTF8.Preamble) ? text[Encoding.UTF8.Preamble.Length..] : text;
        var output = new ArrayBufferWriter<byte>(text.Length + 2);
        foreach (var range in text.SplitAny("\r\n"u8))
        {
            if (!text[range].IsEmpty)
            {
                output.Write(text[range]);
                output.Write("\r\n"u8);
            }
        }

        return output.WrittenSpan.ToArray();
    }

    public override string ToString() => Encoding.UTF8.GetString(ToBytes());

    /// <summary>Adds a line for the reader, which keeps the order of lines and children.</summary>
    public void Read(ContentLine line)
    {
        for (var i = _children.Count - 1; i >= 0 && _children[i]._position == int.MaxValue; i--)
        {
            _children[i]._position = _lines.Count;
        }

        _lines.Add(line);
    }

    public void Close(ContentLine end) => _end = end;

    private static void Write(ArrayBufferWriter<byte> output, ContentLine line)
    {
        // The last line of a file may lack its line end.
        if (output.WrittenCount > 0 && output.WrittenSpan[^1] is not ((byte)'\n' or (byte)'\r'))
        {
            output.Write("\r\n"u8);
        }

        output.Write(line.Raw.Span);
    }

    private void Write(ArrayBufferWriter<byte> output)
    {
        Write(output, _begin);
        var next = 0;
        foreach (var child in _children)
        {
            for (; next < Math.Min(child._position, _lines.Count); next++)
            {
                Write(output, _lines[next]);
            }

            child.Write(output);
        }

        for (; next < _lines.Count; next++)
        {
            Write(output, _lines[next]);
        }

        if (_end is not null)
        {
            Write(output, _end);
        }
    }
}
