using MailCluster.Shared.Mime;

namespace MailCluster.Import;

/// <summary>
/// Finds the messages of an mbox (RFC 4155) in one pass and constant memory. Some programs omit the empty line before a
/// "From " line or use unusual date formats. The scanner therefore also looks at the lines before and after it to
/// decide whether it starts a message.
/// </summary>
/// <param name="read">Reads the file. Its lines must end in LF or CRLF.</param>
/// <param name="start">The offset after any byte order mark.</param>
internal sealed class MboxScanner(ReadOctets read, long start)
{
    private readonly MboxLines _lines = new(read, start);

    /// <summary>The offset after the last line that was consumed.</summary>
    private long _end = start;

    private bool _isBegun;
    private bool _hasDates;
    private string? _doubt;

    /// <summary>Returns the next message, or null at the end of the file.</summary>
    /// <exception cref="SourceFault">The file does not start with a "From " line.</exception>
    public MboxMessage? Next()
    {
        if (!_isBegun)
        {
            FindFirst();
            _isBegun = true;
        }

        if (_lines.Current is not { } mark)
        {
            return null;
        }

        var markStart = mark.Start;
        var date = DateOf(mark);
        Advance();
        SkipMoreMarks();
        _doubt = null;
        var textStart = _end;
        var header = new MboxHeader();
        while (_lines.Current is { IsBlank: false } line && !BeginsMessage(line, isAfterSpace: false))
        {
            header.Take(line.Text);
            Advance();
        }

        var (bodyStart, end, isUnquoted) = FindEnd(header.ContentLength);
        return new MboxMessage(markStart, textStart, bodyStart, end)
        {
            Date = date ?? header.Date,
            UniqueId = header.UniqueId,
            Flags = header.Flags,
            Keywords = header.Keywords,
            IsLeftOut = header.IsDeleted || header.IsFolderData,
            IsUnquoted = isUnquoted,
            Doubt = _doubt,
        };
    }

    /// <summary>Returns null if the line has no date, or a date in 1970, which programs write for "unknown".</summary>
    private static DateTimeOffset? DateOf(MboxLine mark) =>
        MboxPostmark.TryParse(TextForm.WithoutMark(mark.Text), out var date) && date.Year > 1970 ? date : null;

    private void Advance()
    {
        _end = _lines.Current?.End ?? _end;
        _lines.Advance();
    }

    private void FindFirst()
    {
        while (_lines.Current is { IsBlank: true })
        {
            Advance();
        }

        if (_lines.Current is not { } first)
        {
            return;
        }

        _hasDates = MboxPostmark.TryParse(first.Text, out _);
        if (!_hasDates && !(HeaderLine.IsFrom(first.Text) && IsFieldNext()))
        {
            throw new SourceFault(
                $"The file is not an mbox: line {first.Number} is not a \"From \" line with a date, which must precede each message.");
        }
    }

    /// <summary>
    /// Skips extra "From " lines. A program that copies a message with its "From " line adds another one, and may quote
    /// the old one.
    /// </summary>
    private void SkipMoreMarks()
    {
        while (_lines.Current is { } line && HeaderLine.IsOldFrom(line.Text) && IsFieldNext())
        {
            Advance();
        }
    }

    /// <summary>True if the next line is a header field or another "From " line.</summary>
    private bool IsFieldNext() =>
        _lines.Next is { } next && (!HeaderSection.NameOf(next.Text).IsEmpty || HeaderLine.IsOldFrom(next.Text));

    private bool BeginsMessage(MboxLine line, bool isAfterSpace)
    {
        var text = TextForm.WithoutMark(line.Text);
        if (!HeaderLine.IsFrom(text))
        {
            return false;
        }

        var isDated = MboxPostmark.TryParse(text, out _);
        var isMailNext = _lines.Next is { } next && HeaderLine.IsOfMail(next.Text);
        if (isDated ? isAfterSpace || IsFieldNext()
            : isMailNext && (MboxPostmark.HasTime(text) || (isAfterSpace && !_hasDates)))
        {
            return true;
        }

        // Ordinary text has neither a date at its end nor a header field after it, so this line is ambiguous.
        if (isDated || isMailNext)
        {
            _doubt ??= $"Line {line.Number} could be the start of a new message or part of the body. "
                + "If it starts a message, give it a date and put an empty line before it. "
                + "Otherwise, put \">\" in front of it.";
        }

        return false;
    }

    /// <summary>Finds the end of the body, starting at the empty line after the header, if there is one.</summary>
    private (long BodyStart, long End, bool IsUnquoted) FindEnd(long? contentLength)
    {
        if (_lines.Current is not { IsBlank: true } blank)
        {
            return (_end, _end, false);
        }

        var blankStart = blank.Start;
        Advance();
        var bodyStart = _end;

        // Like Dovecot, trust Content-Length only if another message starts, or the file ends, at that offset.
        var knownEnd = contentLength is { } length && EndsMessage(_end + length) ? _end + length : _end;
        var isAfterSpace = true;
        var isUnquoted = false;
        while (_lines.Current is { } line && (line.Start < knownEnd || !BeginsMessage(line, isAfterSpace)))
        {
            isUnquoted |= line.Start < knownEnd && line.Text.StartsWith("From "u8);
            isAfterSpace = line.IsBlank;
            blankStart = isAfterSpace ? line.Start : blankStart;
            Advance();
        }

        var end = isAfterSpace ? blankStart : _end;
        return (Math.Min(bodyStart, end), knownEnd > bodyStart ? Math.Max(end, knownEnd) : end, isUnquoted);
    }

    private bool EndsMessage(long end)
    {
        // Start one byte early, to check that the body ends with a line ending.
        Span<byte> buffer = stackalloc byte[MboxLine.TextOctetsMax];
        var count = 0;
        for (int more; count < buffer.Length && (more = read(buffer[count..], end - 1 + count)) > 0;)
        {
            count += more;
        }

        var text = buffer[..count];
        var behind = text.TrimStart("\r\n"u8);
        return behind.Length < count
            && ((behind.IsEmpty && count < buffer.Length) || MboxPostmark.TryParse(FirstLine(behind), out _));

        static ReadOnlySpan<byte> FirstLine(ReadOnlySpan<byte> lines) =>
            lines.IndexOf((byte)'\n') is >= 0 and var lineEnd ? lines[..lineEnd] : lines;
    }
}
