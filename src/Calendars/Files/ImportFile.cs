using System.Buffers;
using System.IO.Compression;
using System.Text;
using MailCluster.Actors.Collections;
using MailCluster.Calendars.Content;
using MailCluster.Shared.Text;

namespace MailCluster.Calendars.Files;

/// <summary>A file cannot be imported at all. The message is a sentence that names the cause.</summary>
internal sealed class ImportFileException(string message) : Exception(message);

/// <summary>An item that is ready to be stored, or the reason why it is skipped.</summary>
/// <param name="Label">The item's title or name, for messages.</param>
/// <param name="Line">The line on which it begins.</param>
internal sealed record FileItem(string Label, int Line)
{
    public byte[]? Data { get; init; }

    public ItemIndex? Index { get; init; }

    public bool IsScheduled { get; init; }

    public string? Problem { get; init; }
}

/// <summary>One .ics or .vcf file as other programs save it, in any encoding and with any line ends.</summary>
internal sealed class ImportFile
{
    private const int EntriesMax = 100_000;

    private readonly FileSections _sections;
    private readonly LineCleaner _cleaner;
    private readonly bool _isCalendar;
    private readonly string? _problem;

    /// <summary>An unreadable file in an archive, which is named as skipped so that the others are imported.</summary>
    private ImportFile(string name, string problem) =>
        (Name, _problem, _sections, _cleaner) = (name, problem, new FileSections(default), new LineCleaner(null));

    private ImportFile(string name, ReadOnlyMemory<byte> content, CollectionKind kind, Encoding? charset)
    {
        (Name, _isCalendar, _cleaner) = (name, kind == CollectionKind.Calendar, new LineCleaner(charset));
        _sections = new FileSections(AsSaved(content));
        var cards = _sections.All.Count(static section => section.Name == "VCARD");
        if (_isCalendar ? !_sections.HasCalendar && cards == _sections.All.Count : cards == 0)
        {
            throw new ImportFileException(
                cards > 0 ? "The file has contacts and no calendar. Import it as contacts."
                : _sections.HasCalendar ? "The file has a calendar and no contacts. Import it as a calendar."
                : content.IsEmpty ? "The file is empty."
                : $"The file is not in {(_isCalendar ? "iCalendar (.ics)" : "vCard (.vcf)")} format. Export it in "
                    + "that format; CSV, LDIF and Outlook's .pst and .olm files cannot be read.");
        }

        if (_isCalendar && _sections.All is [{ Calendar.Header: { } header }, ..])
        {
            CalendarName = header.Has("VERSION", "1.0")
                ? throw new ImportFileException("The file is in vCalendar 1.0 format. Save it as iCalendar (.ics).")
                : (header.Line("X-WR-CALNAME") ?? header.Line("NAME")) is { } line
                    ? _cleaner.Clean(line)?.Text.Trim() is { Length: > 0 } text ? text : null
                    : null;
        }
    }

    /// <summary>The file's name inside an archive, or empty if there is no archive.</summary>
    public string Name { get; }

    /// <summary>The name that the file gives to its calendar, if any.</summary>
    public string? CalendarName { get; }

    /// <summary>The approximate number of items, for a progress bar.</summary>
    public int Count => _sections.All.Count(static section => section.Name != "VTIMEZONE");

    /// <summary>Is complete once <see cref="Items"/> has been enumerated.</summary>
    public IEnumerable<string> Warnings => _sections.Warnings.Concat(_cleaner.Warnings);

    public IEnumerable<FileItem> Items =>
        _problem is not null ? [new FileItem("the whole file", 0) { Problem = _problem }]
        : _isCalendar ? new CalendarFileItems(_sections, _cleaner).Read()
        : CardFileItems.Read(_sections, _cleaner);

    /// <summary>Yields the file itself or, for a ZIP archive such as Google's, each file of the kind in it.</summary>
    /// <param name="charset">The encoding of text that is neither Unicode nor labelled. Null means unknown.</param>
    /// <param name="unpackedMax">The most bytes to unpack from an archive.</param>
    /// <exception cref="ImportFileException">The content cannot be read.</exception>
    public static IEnumerable<ImportFile> Open(
        ArraySegment<byte> content, CollectionKind kind, string? charset, long unpackedMax)
    {
        var encoding = charset is null ? null : MailCharset.Find(charset)
            ?? throw new ImportFileException($"The character set \"{ContentProblem.Excerpt(charset)}\" is unknown.");
        return content.AsSpan() switch
        {
            [(byte)'P', (byte)'K', < 8, ..] => Unpack(content, kind, encoding, unpackedMax),
            [0x1F, 0x8B, ..] => throw new ImportFileException("The file is compressed with gzip. Unpack it first."),
            _ => [new ImportFile("", content, kind, encoding)],
        };
    }

    /// <summary>Undoes what an editor has done to the whole file: UTF-16 or UTF-32, and padded lines.</summary>
    /// <exception cref="ImportFileException">The content cannot be read.</exception>
    public static ReadOnlyMemory<byte> AsSaved(ReadOnlyMemory<byte> content) =>
        WithoutPadding(ToAsciiSuperset(content));

    /// <summary>Whether a file in an archive or a directory is to be read. macOS adds "._" files of its own.</summary>
    public static bool IsOfKind(string path, CollectionKind kind) =>
        !Path.GetFileName(path).StartsWith("._", StringComparison.Ordinal)
        && Path.GetExtension(path).ToLowerInvariant() is var extension
        && (kind == CollectionKind.Calendar ? extension is ".ics" or ".ical" : extension is ".vcf" or ".vcard");

    private static IEnumerable<ImportFile> Unpack(
        ArraySegment<byte> content, CollectionKind kind, Encoding? charset, long unpackedMax)
    {
        using var archive =
            Checked(() => new ZipArchive(new MemoryStream(content.Array!, content.Offset, content.Count)));
        var entries = Checked(() => archive.Entries.Where(entry => IsOfKind(entry.FullName, kind)).ToList());
        if (entries.Count is 0 or > EntriesMax || entries.Sum(static entry => (double)entry.Length) > unpackedMax
            || entries.Exists(static entry => entry.Length < 0 || entry.IsEncrypted))
        {
            throw new ImportFileException(entries.Count == 0
                ? $"The archive has no {(kind == CollectionKind.Calendar ? ".ics" : ".vcf")} file."
                : "The archive is encrypted or too large. Unpack it, and import its files.");
        }

        foreach (var entry in entries.Where(static entry => entry.Length > 0))
        {
            yield return Checked(() => ReadEntry(entry, kind, charset));
        }
    }

    private static ImportFile ReadEntry(ZipArchiveEntry entry, CollectionKind kind, Encoding? charset)
    {
        var (name, octets) = (ContentProblem.Excerpt(entry.Name), new byte[entry.Length]);
        using var stream = entry.Open();
        stream.ReadExactly(octets);
        try
        {
            return new ImportFile(name, octets, kind, charset);
        }
        catch (ImportFileException failure)
        {
            return new ImportFile(name, failure.Message);
        }
    }

    private static T Checked<T>(Func<T> read)
    {
        try
        {
            return read();
        }
        catch (Exception failure) when (failure is InvalidDataException or IOException or NotSupportedException)
        {
            throw new ImportFileException($"The ZIP archive is damaged: {failure.Message}");
        }
    }

    /// <summary>
    /// Removes the spaces that an editor has added to every line. A space before a fold is otherwise part of the value,
    /// so only as many are removed as the first BEGIN line has.
    /// </summary>
    private static ReadOnlyMemory<byte> WithoutPadding(ReadOnlyMemory<byte> content)
    {
        var text = content.Span;
        var first = text[Math.Max(text.IndexOf("BEGIN:"u8), 0)..];
        first = first[..Math.Max(first.IndexOfAny("\r\n"u8), 0)];
        var padding = first[first.TrimEnd(" \t"u8).Length..];
        if (padding.IsEmpty)
        {
            return content;
        }

        var clean = new ArrayBufferWriter<byte>(text.Length);
        foreach (var range in text.SplitAny("\r\n"u8))
        {
            var line = text[range];
            clean.Write(line.EndsWith(padding) ? line[..^padding.Length] : line);
            clean.Write(text[range.End..][..Math.Min(1, text.Length - range.End.Value)]);
        }

        return clean.WrittenMemory;
    }

    /// <summary>Converts UTF-16 and UTF-32 to UTF-8. Other encodings are decoded line by line.</summary>
    private static ReadOnlyMemory<byte> ToAsciiSuperset(ReadOnlyMemory<byte> content)
    {
        Encoding? wide = content.Span switch
        {
            [0xFF, 0xFE, 0, 0, ..] or [not 0, 0, 0, 0, ..] => new UTF32Encoding(false, false, true),
            [0, 0, 0xFE, 0xFF, ..] or [0, 0, 0, not 0, ..] => new UTF32Encoding(true, false, true),
            [0xFF, 0xFE, ..] or [not 0, 0, not 0, 0, ..] => new UnicodeEncoding(false, false, true),
            [0xFE, 0xFF, ..] or [0, not 0, 0, not 0, ..] => new UnicodeEncoding(true, false, true),
            _ => null,
        };
        try
        {
            return wide is null ? content : Encoding.UTF8.GetBytes(wide.GetString(content.Span));
        }
        catch (DecoderFallbackException)
        {
            throw new ImportFileException($"The file begins as {wide!.WebName.ToUpperInvariant()}, but is damaged.");
        }
    }
}
