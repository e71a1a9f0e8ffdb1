using System.Text;
using MailCluster.Actors.Collections;
using MailCluster.Calendars.Content;

namespace MailCluster.Calendars.Files;

/// <summary>One VCALENDAR of a file. Some programs write one for each event.</summary>
internal sealed class FileCalendar(ReadOnlyMemory<byte> start)
{
    private const int HeaderOctetsMax = 64 * 1024;

    private ReadOnlyMemory<byte>? _header;

    /// <summary>The properties before the first component. They are parsed at each call.</summary>
    public Component Header => ContentReader.Parse(_header ?? default) is [var root, ..] ? root : new("VCALENDAR");

    /// <param name="left">The bytes from the first component to the end of the file.</param>
    public void EndHeader(int left) => _header ??= start[..Math.Min(start.Length - left, HeaderOctetsMax)];
}

/// <summary>The bytes of one card, or of one component of a calendar.</summary>
internal sealed record FileSection(string Name, int Line, ReadOnlyMemory<byte> Data, FileCalendar? Calendar)
{
    public string? Problem { get; init; }

    public Component Parse() => Problem is null && ContentReader.Parse(Data) is [var root, ..] ? root : new(Name);
}

/// <summary>
/// Finds the items of a file without parsing them, so that only one at a time takes memory, and a broken one does not
/// affect its neighbours.
/// </summary>
internal sealed class FileSections
{
    private const int SectionsMax = 500_000;

    private readonly ReadOnlyMemory<byte> _data;
    private readonly List<FileSection> _all = [];
    private (string Name, int Start, int Line)? _open;
    private FileCalendar? _calendar;
    private readonly int _line;
    private int _firstStray;

    public FileSections(ReadOnlyMemory<byte> data)
    {
        _data = data = data.TrimEnd([(byte)0, (byte)0x1A]);
        var text = data.Span;
        for (var at = 0; at < text.Length;)
        {
            var length = text[at..].IndexOfAny((byte)'\r', (byte)'\n') is >= 0 and var found ? found : text.Length - at;
            var next = at + length + text[(at + length)..] switch
            {
                [(byte)'\r', (byte)'\r', (byte)'\n', ..] => 3,
                [(byte)'\r', (byte)'\n', ..] => 2,
                [] => 0,
                _ => 1,
            };
            _line++;
            Read(text.Slice(at, length), at, next);
            at = next;
        }

        Close(text.Length);
    }

    public IReadOnlyList<FileSection> All => _all;

    public bool HasCalendar { get; private set; }

    public IEnumerable<string> Warnings =>
    [
        .. _firstStray == 0 ? [] : new[] { $"Text outside of the items was ignored, first in line {_firstStray}." },
        .. _calendar is null ? [] : (string[])["The file ends without END:VCALENDAR, so it may be incomplete."],
    ];

    private static bool IsOutermost(string name) =>
        name is "VEVENT" or "VTODO" or "VJOURNAL" or "VFREEBUSY" or "VTIMEZONE" or "VCARD";

    private static string? After(ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> line) =>
        line.Length > prefix.Length && line.Length < 200 && Ascii.EqualsIgnoreCase(line[..prefix.Length], prefix)
            ? Encoding.ASCII.GetString(line[prefix.Length..]).Trim().ToUpperInvariant()
            : null;

    private void Read(ReadOnlySpan<byte> line, int at, int next)
    {
        // Files that were joined have a byte order mark at the start of a line.
        line = line.StartsWith(Encoding.UTF8.Preamble) ? line[Encoding.UTF8.Preamble.Length..] : line;
        var (begun, ended) = (After("BEGIN:"u8, line), After("END:"u8, line));
        if (begun == "VCALENDAR" || ended == "VCALENDAR")
        {
            Close(at);
            _calendar = begun is null ? null : new FileCalendar(_data[at..]);
            HasCalendar = true;
        }
        else if (begun is not null && (_open is null || IsOutermost(begun)))
        {
            Close(at);
            _calendar?.EndHeader(_data.Length - at);
            _open = (begun, at, _line);
        }
        else if (ended is not null && ended == _open?.Name)
        {
            Close(next);
        }
        else if (_open is null && ended is not null && IsOutermost(ended))
        {
            Add(new(ended, _line, default, _calendar) { Problem = $"END:{ended} has no BEGIN." });
        }
        else if (_open is null && _calendar is null && _firstStray == 0 && !line.Trim(" \t"u8).IsEmpty)
        {
            _firstStray = _line;
        }
    }

    private void Close(int end)
    {
        if (_open is var (name, start, line))
        {
            var isTooLarge = end - start > CollectionLimits.ItemOctetsMax || _line - line > CalendarLimits.MaxLines;
            Add(new(name, line, _data[start..end], _calendar)
            {
                Problem = isTooLarge ? $"It is larger than {CollectionLimits.ItemOctetsMax >> 20} MiB." : null,
            });
            _open = null;
        }
    }

    private void Add(FileSection section) => _all.Add(_all.Count < SectionsMax
        ? section
        : throw new ImportFileException($"The file has more than {SectionsMax} items. Import it in parts."));
}
