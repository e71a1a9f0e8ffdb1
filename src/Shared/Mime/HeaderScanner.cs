using System.Collections.Immutable;
using System.Text;
using MailCluster.Shared.Wire;

namespace MailCluster.Shared.Mime;

/// <summary>
/// Scans the header section of a streamed message (RFC 5322 §2.2) in bounded memory; the input may be split at any
/// byte. The results are used to enforce limits, to repair submitted messages and to prepend this server's own fields.
/// A bare LF also ends a line, so that it cannot hide a Received field from the hop count.
/// </summary>
/// <remarks>
/// A line that is not a field ends the header, because scripts often omit the empty line or send text without a header.
/// <see cref="MissingAt"/> then gives the position of the missing empty line. However, if more known fields and an
/// empty line follow, the line is treated as a folded line that lacks its leading space (RFC 7103 §7.2). Lines that
/// only look like fields, such as "ERROR: disk full", count as a header only if an empty line follows.
/// </remarks>
public sealed class HeaderScanner
{
    /// <summary>
    /// The maximum length of a field name. RFC 5322 §2.1.1 limits only the whole line, to 998 characters.
    /// </summary>
    private const int FieldNameOctetsMax = 256;

    private readonly ImmutableArray<byte[]> _localHosts;
    private readonly byte[] _word = new byte[FieldNameOctetsMax];
    private int _wordLength;
    private ScanState _state;
    private long _position;
    private long _lineStart;
    private long _start;
    private long _firstNonAscii = long.MaxValue;
    private HeaderFindings _findings;
    private HeaderFindings _beforeStray;
    private long _stray = None;
    private HeaderEnd _end;
    private int _commentDepth;
    private bool _isQuotedPair;
    private bool _isAfterBy;
    private bool _isByFound;
    private bool _isInReceived;
    private CalendarPartScanner _calendar;

    private const long None = -1;

    /// <param name="localHostNames">
    /// The host names that the cluster's nodes write after "by" in Received fields.
    /// </param>
    public HeaderScanner(ImmutableArray<string> localHostNames)
    {
        _localHosts = [.. localHostNames.Select(Encoding.UTF8.GetBytes)];
    }

    private enum ScanState : byte
    {
        LineStart,
        LineStartCr,
        ByteOrderMark,
        Postmark,
        Name,
        NameBlank,
        Value,
        Received,
        ReceivedQuoted,
        Done,
    }

    /// <summary>Whether the header section has ended.</summary>
    public bool IsComplete => _state == ScanState.Done;

    /// <summary>
    /// The header's length in bytes, including the empty line. Until that line arrives, it is the length so far.
    /// </summary>
    public long HeaderOctets => End.HeaderOctets;

    /// <summary>
    /// The number of leading bytes that are not part of the message: a byte order mark or an mbox "From " line.
    /// </summary>
    public long LeadOctets => End.LeadOctets;

    /// <summary>
    /// The offset at which <see cref="Missing"/> must be inserted; null if the header needs no repair.
    /// </summary>
    public long? MissingAt => End.MissingAt;

    /// <summary>The bytes that repair the header: the empty line, or the leading space of a folded line.</summary>
    public ReadOnlySpan<byte> Missing => End.IsFold ? " "u8 : "\r\n"u8;

    /// <summary>The number of Received fields, which is used to detect mail loops (RFC 5321 §6.3).</summary>
    public int ReceivedFields => End.Findings.ReceivedFields;

    /// <summary>The number of Received fields whose "by" clause names a node of this cluster (OXSMTP-EV-06).</summary>
    public int LocalReceivedFields => End.Findings.LocalReceivedFields;

    public bool HasDate => End.Findings.Has(KnownFields.Date);

    public bool HasMessageId => End.Findings.Has(KnownFields.MessageId);

    public bool HasFrom => End.Findings.Has(KnownFields.From);

    /// <summary>Whether the header contains bytes above 127 (RFC 6532), in any charset.</summary>
    public bool HasNonAscii => _firstNonAscii < End.OwnOctets;

    /// <summary>Whether this header, or that of any part, has the type text/calendar.</summary>
    internal bool HasCalendarPart => _calendar.IsFound;

    private HeaderEnd End => _state == ScanState.Done ? _end : EndHere();

    /// <param name="octets">The next bytes of the message, without dot-stuffing.</param>
    public void Add(ReadOnlySpan<byte> octets)
    {
        _calendar.Add(octets);
        var before = _position;
        Scan(octets);
        if (_firstNonAscii == long.MaxValue)
        {
            var from = (int)Math.Clamp(_start - before, 0, _position - before);
            var found = octets[from..(int)(_position - before)].IndexOfAnyInRange((byte)0x80, (byte)0xFF);
            _firstNonAscii = found < 0 ? long.MaxValue : before + from + found;
        }
    }

    private void Scan(ReadOnlySpan<byte> octets)
    {
        for (var i = 0; i < octets.Length && _state != ScanState.Done; i++)
        {
            if (_state == ScanState.Value)
            {
                // This field's value is not needed, so skip to the end of the line.
                var lineFeed = octets[i..].IndexOf((byte)'\n');
                var skipped = lineFeed < 0 ? octets.Length - i : lineFeed;
                _position += skipped;
                i += skipped;
                if (lineFeed < 0)
                {
                    break;
                }
            }

            _position++;
            Step(octets[i]);
        }
    }

    private void Step(byte octet)
    {
        switch (_state)
        {
            case ScanState.LineStart:
                StartLine(octet);
                break;
            case ScanState.LineStartCr when octet == (byte)'\n':
                EndByEmptyLine();
                break;
            case ScanState.LineStartCr:
                MeetNoField(octet);
                break;
            case ScanState.ByteOrderMark:
                StepByteOrderMark(octet);
                break;
            case ScanState.Postmark:
                StepPostmark(octet);
                break;
            case ScanState.Name or ScanState.NameBlank:
                StepName(octet);
                break;
            case ScanState.Received or ScanState.ReceivedQuoted:
                StepReceived(octet);
                break;
            default:
                EndLine();
                break;
        }
    }

    private void StartLine(byte octet)
    {
        switch (octet)
        {
            case (byte)'\r':
                _state = ScanState.LineStartCr;
                break;
            case (byte)'\n':
                EndByEmptyLine();
                break;
            case (byte)' ' or (byte)'\t' when _lineStart > _start:
                // Folding white space continues the value from the previous line (RFC 5322 §2.2.3).
                _state = _isInReceived ? ScanState.Received : ScanState.Value;
                break;
            case 0xEF when _position == 1:
                _state = ScanState.ByteOrderMark;
                break;
            default:
                _isInReceived = false;
                _wordLength = 0;
                _state = ScanState.Name;
                StepName(octet);
                break;
        }
    }

    /// <summary>Reads the UTF-8 byte order mark (EF BB BF) that some editors put before a text.</summary>
    private void StepByteOrderMark(byte octet)
    {
        if (octet != (_position == 2 ? 0xBB : 0xBF))
        {
            MeetNoField(octet);
        }
        else if (_position == 3)
        {
            EndLead();
        }
    }

    private void StepPostmark(byte octet)
    {
        if (octet != (byte)'\n')
        {
            // A line that overflows the buffer is truncated, and is then not accepted as an mbox "From " line.
            _word[Math.Min(_wordLength++, _word.Length - 1)] = octet;
        }
        else if (_wordLength < _word.Length && Postmark.HasDate(_word.AsSpan(0, _wordLength)))
        {
            EndLead();
        }
        else
        {
            MeetNoField(octet);
        }
    }

    /// <summary>Reads a field name. Names in UTF-8 violate RFC 6532 §3.2, but they occur and are accepted.</summary>
    private void StepName(byte octet)
    {
        if (octet == (byte)':' && _wordLength > 0)
        {
            StartValue(_word.AsSpan(0, _wordLength));
        }
        else if (octet is (byte)' ' or (byte)'\t' && _wordLength > 0)
        {
            // obs-optional: white space before the colon (RFC 5322 §4.5.8).
            _state = ScanState.NameBlank;
        }
        else if (_state == ScanState.NameBlank && _lineStart == _start
            && Postmark.IsBegin(_word.AsSpan(0, _wordLength)))
        {
            _state = ScanState.Postmark;
            _wordLength = 0;
            StepPostmark(octet);
        }
        else if (_state == ScanState.NameBlank || _wordLength == _word.Length
            || (octet < 0x80 && !AsciiSets.FieldName.Contains(octet)))
        {
            MeetNoField(octet);
        }
        else
        {
            _word[_wordLength++] = octet;
        }
    }

    private void StartValue(ReadOnlySpan<byte> name)
    {
        _state = ScanState.Value;
        var known = HeaderFindings.Which(name);
        _findings.Known |= known;
        if (known == KnownFields.Received)
        {
            _findings.ReceivedFields++;
            _state = ScanState.Received;
            _isInReceived = true;
            _isAfterBy = false;
            _isByFound = false;
            _isQuotedPair = false;
            _commentDepth = 0;
            _wordLength = 0;
        }
    }

    /// <summary>
    /// Reads the words of a Received field (RFC 5321 §4.4), skipping comments and quoted strings, until it finds the
    /// host name after "by" or the start of the date.
    /// </summary>
    private void StepReceived(byte octet)
    {
        if (octet == (byte)'\n')
        {
            EndWord();
            EndLine();
            return;
        }

        if (_isQuotedPair)
        {
            _isQuotedPair = false;
            return;
        }

        switch (octet)
        {
            case (byte)'\\' when _commentDepth > 0 || _state == ScanState.ReceivedQuoted:
                _isQuotedPair = true;
                break;
            case (byte)'"' when _commentDepth == 0:
                EndWord();
                _state = _state == ScanState.Received ? ScanState.ReceivedQuoted : ScanState.Received;
                break;
            case (byte)'(' when _state == ScanState.Received:
                EndWord();
                _commentDepth++;
                break;
            case (byte)')' when _state == ScanState.Received && _commentDepth > 0:
                _commentDepth--;
                break;
            default:
                StepReceivedWord(octet);
                break;
        }
    }

    private void StepReceivedWord(byte octet)
    {
        if (_commentDepth > 0 || _state == ScanState.ReceivedQuoted)
        {
            return;
        }

        switch (octet)
        {
            case (byte)' ' or (byte)'\t' or (byte)'\r':
                EndWord();
                break;
            case (byte)';':
                EndWord();
                _isByFound = true;
                break;
            default:
                if (_wordLength < _word.Length)
                {
                    _word[_wordLength++] = octet;
                }

                break;
        }
    }

    private void EndWord()
    {
        if (_wordLength == 0)
        {
            return;
        }

        var word = _word.AsSpan(0, _wordLength);
        _wordLength = 0;
        if (_isByFound)
        {
            return;
        }

        if (_isAfterBy)
        {
            _isByFound = true;
            _findings.LocalReceivedFields += IsLocal(word) ? 1 : 0;
        }

        _isAfterBy = Ascii.EqualsIgnoreCase(word, "by"u8);
    }

    private bool IsLocal(ReadOnlySpan<byte> word)
    {
        foreach (var host in _localHosts)
        {
            if (Ascii.EqualsIgnoreCase(word, host))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Starts the header at the current position, after a byte order mark or an mbox "From " line.</summary>
    private void EndLead()
    {
        EndLine();
        _start = _position;
        _firstNonAscii = long.MaxValue;
    }

    private void EndLine()
    {
        _state = ScanState.LineStart;
        _lineStart = _position;
    }

    private void EndByEmptyLine() => Complete(_stray != None && !_findings.HasMoreThan(_beforeStray)
        ? EndOfText(_stray, _beforeStray)
        : new(_position, _start, _findings, _stray == None ? null : _stray, IsFold: _stray != None));

    /// <summary>
    /// Handles a line that is not a field. The following lines decide whether it is body text or a broken fold. A
    /// second such line means that the body began at the first.
    /// </summary>
    private void MeetNoField(byte octet)
    {
        if (_lineStart == _start || _stray != None)
        {
            Complete(EndHere());
            return;
        }

        _stray = _lineStart;
        _beforeStray = _findings;
        _state = ScanState.Value;
        if (octet == (byte)'\n')
        {
            EndLine();
        }
    }

    /// <summary>Computes the result as if the message ended here, without an empty line.</summary>
    private HeaderEnd EndHere()
    {
        if (_stray != None)
        {
            return EndOfText(_stray, _beforeStray);
        }

        var isInField =
            _state is ScanState.LineStart or ScanState.Value or ScanState.Received or ScanState.ReceivedQuoted;
        return isInField && _findings.Known != KnownFields.None
            ? new(_position, _start, _findings, null, IsFold: false)
            : EndOfText(isInField ? _position : _lineStart, _findings);
    }

    /// <param name="at">The offset at which the body begins, if a header precedes it.</param>
    private HeaderEnd EndOfText(long at, in HeaderFindings before) => _position == 0 ? default
        : before.Known == KnownFields.None ? new(at, 0, default, 0, IsFold: false)
        : new(at, _start, before, at, IsFold: false);

    private void Complete(in HeaderEnd end)
    {
        _end = end;
        _state = ScanState.Done;
    }

    /// <param name="MissingAt">The offset of a missing empty line or folding space; null if nothing is missing.</param>
    private readonly record struct HeaderEnd(
        long HeaderOctets, long LeadOctets, HeaderFindings Findings, long? MissingAt, bool IsFold)
    {
        /// <summary>The length of the header, excluding body lines that only look like fields.</summary>
        public long OwnOctets => IsFold ? HeaderOctets : MissingAt ?? HeaderOctets;
    }
}
