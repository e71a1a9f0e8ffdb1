using System.Text;

namespace MailCluster.Shared.Translations;

/// <param name="Line">Counts from 1.</param>
/// <param name="Text">Says in whole sentences what is wrong.</param>
internal sealed record PoProblem(int Line, string Text);

/// <param name="Line">The line of the first msgstr.</param>
/// <param name="Forms">The translation, or one for each plural form.</param>
/// <param name="Notes">The comments for translators, with their "#.".</param>
internal sealed record PoEntry(int Line, string Id, string? PluralId, string[] Forms, bool IsFuzzy, string[] Notes);

/// <summary>
/// Parses a PO file of GNU gettext. NGettext and GetText.NET read only compiled files, and OrchardCore's parser skips a
/// broken line without naming it.
/// </summary>
internal sealed class PoFile
{
    private readonly List<PoEntry> _entries = [];
    private readonly Dictionary<string, int> _lines = [];
    private readonly List<(string Keyword, StringBuilder Text, int Line)> _fields = [];
    private readonly List<string> _comments = [];

    private PoFile()
    {
    }

    /// <summary>The header has an empty id. Obsolete entries and those with a msgctxt are left out.</summary>
    public IReadOnlyList<PoEntry> Entries => Error is null ? _entries : [];

    /// <summary>The first syntax error, or null. A file with one has no entries.</summary>
    public PoProblem? Error { get; private set; }

    private string Last => _fields is [.., var last] ? last.Keyword : "";

    private bool IsComplete => Last.StartsWith("msgstr", StringComparison.Ordinal);

    /// <summary>The keywords that may follow, the usual one first.</summary>
    private string[] Expected => Last switch
    {
        "" or "msgstr" => ["msgid", "msgctxt"],
        "msgctxt" => ["msgid"],
        "msgid" => ["msgstr", "msgid_plural"],
        "msgid_plural" => ["msgstr[0]"],
        _ => [$"msgstr[{(char)(Last[^2] + 1)}]", "msgid", "msgctxt"],
    };

    public static PoFile Parse(ReadOnlySpan<byte> bytes)
    {
        var file = new PoFile();
        var lines = Decode(bytes).TrimEnd('\u001a').Split(["\r\n", "\n", "\r"], StringSplitOptions.None);
        for (var index = 0; index < lines.Length && file.Error is null; index++)
        {
            file.Read(lines[index].TrimStart('\uFEFF').Trim(), index + 1);
        }

        file.EndEntry();
        file.Error ??= file._fields is [.., var open] ? new(open.Line, $"A {file.Expected[0]} must follow this line.")
            : file._entries is [] ? new(1, "The file has no entries.") : null;
        return file;
    }

    /// <summary>Returns a field of the header, or null.</summary>
    public string? Header(string name) => Entries.FirstOrDefault(static entry => entry.Id.Length == 0)?.Forms[0]
        .Split('\n').FirstOrDefault(line => line.StartsWith($"{name}:", StringComparison.OrdinalIgnoreCase))
        ?[(name.Length + 1)..].Trim();

    /// <summary>An editor that changes the encoding leaves the header as it is, so the header counts last.</summary>
    private static string Decode(ReadOnlySpan<byte> bytes) => (bytes switch
    {
        [0xFF, 0xFE, 0, 0, ..] => Encoding.UTF32,
        [0xFF, 0xFE, ..] or [not 0, 0, ..] => Encoding.Unicode,
        [0xFE, 0xFF, ..] or [0, not 0, ..] => Encoding.BigEndianUnicode,
        _ when System.Text.Unicode.Utf8.IsValid(bytes) => Encoding.UTF8,
        _ => CharsetOf(Encoding.Latin1.GetString(bytes)).ToUpperInvariant() switch
        {
            "ISO-8859-1" or "LATIN1" => Encoding.Latin1,
            var name => CodePagesEncodingProvider.Instance.GetEncoding(
                name.Replace("CP125", "WINDOWS-125", StringComparison.Ordinal)) ?? Encoding.UTF8,
        },
    }).GetString(bytes);

    private static string CharsetOf(string file) => file.Split("charset=", 2) is [_, var rest]
        ? string.Concat(rest.TakeWhile(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_')) : "UTF-8";

    /// <param name="rest">The line after its opening quote.</param>
    private static string? Unquote(string rest)
    {
        var text = new StringBuilder();
        for (var at = 0; at < rest.Length; at++)
        {
            if (rest[at] == '"')
            {
                return rest[(at + 1)..].TrimStart() is "" or ['#', ..] ? text.ToString() : null;
            }

            if (rest[at] != '\\')
            {
                _ = text.Append(rest[at]);
            }
            else if (++at < rest.Length && "\"\\abfnrtv".IndexOf(rest[at], StringComparison.Ordinal) is >= 0 and var i)
            {
                _ = text.Append("\"\\\a\b\f\n\r\t\v"[i]);
            }
            else
            {
                return null;
            }
        }

        return null;
    }

    private void Read(string line, int number)
    {
        if (line is ['#', ..])
        {
            EndEntry();
            _comments.Add(line);
            if (line is [_, '~', ..])
            {
                // The flags above an obsolete entry do not belong to the next one.
                _comments.Clear();
            }
        }
        else if (line.Length > 0 && ReadField(line, number) is { } error)
        {
            Error ??= new(number, error);
        }
    }

    private string? ReadField(string line, int number)
    {
        if (line.Contains('\uFFFD', StringComparison.Ordinal))
        {
            return "The line is neither in UTF-8 nor in the charset of the header. Save the file as UTF-8.";
        }

        if (line.Split('"', 2) is not [var start, var rest] || Unquote(rest) is not { } text)
        {
            return "The line must be a keyword such as msgstr and a text in straight quotes. Inside the text, write "
                + "\\\" for a quote and \\\\ for a backslash.";
        }

        var keyword = start.Trim();
        if (keyword.Length > 0 || _fields is [])
        {
            if (!Expected.Contains(keyword))
            {
                return $"This line must begin with {Expected[0]}.";
            }

            if (keyword is "msgid" or "msgctxt")
            {
                EndEntry();
            }

            _fields.Add((keyword, new(), number));
        }

        _ = _fields[^1].Text.Append(text);
        return null;
    }

    private void EndEntry()
    {
        if (!IsComplete)
        {
            return;
        }

        if (_fields is [("msgid", var text, var line), var second, ..])
        {
            var (id, plural) = (text.ToString(), second.Keyword == "msgid_plural" ? second.Text.ToString() : null);
            var forms = _fields[(plural is null ? 1 : 2)..];
            var isFuzzy = _comments.Any(
                static comment => comment is [_, ',', ..] && comment.Contains("fuzzy", StringComparison.Ordinal));
            _entries.Add(new(
                forms[0].Line, id, plural, [.. forms.Select(static form => form.Text.ToString())], isFuzzy,
                [.. _comments.Where(static comment => comment is [_, '.', ..])]));
            Error ??= _lines.TryAdd(id, line) ? null
                : new(line, FormattableString.Invariant($"Line {_lines[id]} has the same msgid. Remove one of them."));
        }

        _fields.Clear();
        _comments.Clear();
    }
}
