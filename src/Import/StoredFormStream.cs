namespace MailCluster.Import;

/// <summary>How an mbox quotes body lines that start with "From ", so that they do not start a new message.</summary>
internal enum MboxQuoting
{
    /// <summary>No lines are quoted.</summary>
    None,

    /// <summary>mboxrd: "&gt;" is added before "From " and any "&gt;" that precede it. This is reversible.</summary>
    Rd,

    /// <summary>mboxo: "&gt;" is added only directly before "From ".</summary>
    O,
}

/// <summary>
/// Converts a message file to the form that SMTP would deliver: lines end in CRLF, and "From " lines are unquoted.
/// Everything else is unchanged, including a bare CR in a file with LF line endings. It uses about 100 KiB of memory
/// for any message size.
/// </summary>
internal sealed class StoredFormStream : ReadOnlyStream
{
    private const int InputOctets = 32 * 1024;

    /// <summary>
    /// A line that starts with more "&gt;" characters is unlikely to be quoted, and is left unchanged.
    /// </summary>
    private const int QuotesMax = 1000;

    private readonly Stream _source;
    private readonly MboxQuoting _quoting;
    private readonly bool _endsLinesInCr;
    private readonly byte[] _input = new byte[InputOctets];
    private readonly byte[] _output = new byte[(2 * InputOctets) + QuotesMax + 8];
    private long _rest;
    private int _from;
    private int _to;
    private int _quotes;
    private int _matched;
    private bool _isInPrefix;
    private bool _afterCr;
    private bool _isAtEnd;

    /// <param name="source">A stream positioned at the start of the message. It is disposed with this stream.</param>
    /// <param name="octets">The maximum number of bytes to read from the source.</param>
    public StoredFormStream(Stream source, long octets, MboxQuoting quoting, bool endsLinesInCr = false)
    {
        _source = source;
        _endsLinesInCr = endsLinesInCr;
        _rest = octets;
        _quoting = quoting;
        _isInPrefix = quoting != MboxQuoting.None;
    }

    private static ReadOnlySpan<byte> From => "From "u8;

    public override async ValueTask<int> ReadAsync(
        Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        while (_from == _to && !_isAtEnd)
        {
            var max = (int)Math.Min(InputOctets, _rest);
            var count = max == 0 ? 0 : await _source.ReadAsync(_input.AsMemory(0, max), cancellationToken);
            _rest -= count;
            Convert(count);
        }

        return Take(buffer.Span);
    }

    public override int Read(Span<byte> buffer)
    {
        while (_from == _to && !_isAtEnd)
        {
            var count = _source.Read(_input, 0, (int)Math.Min(InputOctets, _rest));
            _rest -= count;
            Convert(count);
        }

        return Take(buffer);
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _source.Dispose();
        }

        base.Dispose(disposing);
    }

    private int Take(Span<byte> buffer)
    {
        var count = Math.Min(buffer.Length, _to - _from);
        _output.AsSpan(_from, count).CopyTo(buffer);
        _from += count;
        return count;
    }

    private void Convert(int count)
    {
        _from = 0;
        _to = 0;
        if (count == 0)
        {
            _isAtEnd = true;
            EndPrefix(_quotes);
            return;
        }

        if (_endsLinesInCr)
        {
            _input.AsSpan(0, count).Replace((byte)'\r', (byte)'\n');
        }

        for (var input = _input.AsSpan(0, count); !input.IsEmpty;)
        {
            if (_isInPrefix)
            {
                if (TryMatch(input[0]))
                {
                    input = input[1..];
                }

                continue;
            }

            var lineFeed = input.IndexOf((byte)'\n');
            var run = lineFeed < 0 ? input : input[..lineFeed];
            Put(run);
            if (lineFeed >= 0)
            {
                if (!_afterCr)
                {
                    _output[_to++] = (byte)'\r';
                }

                _output[_to++] = (byte)'\n';
                _afterCr = false;
                _isInPrefix = _quoting != MboxQuoting.None;
                run = input[..(lineFeed + 1)];
            }

            input = input[run.Length..];
        }
    }

    /// <summary>Returns false if the line is not quoted. The caller must then process the byte again.</summary>
    private bool TryMatch(byte octet)
    {
        if (_matched == 0 && octet == (byte)'>' && _quotes < (_quoting == MboxQuoting.O ? 1 : QuotesMax))
        {
            _quotes++;
            return true;
        }

        if (_quotes == 0 || octet != From[_matched])
        {
            EndPrefix(_quotes);
            return false;
        }

        if (++_matched == From.Length)
        {
            EndPrefix(_quotes - 1);
        }

        return true;
    }

    private void EndPrefix(int quotes)
    {
        _output.AsSpan(_to, quotes).Fill((byte)'>');
        _to += quotes;
        Put(From[.._matched]);
        _afterCr = false;
        _quotes = 0;
        _matched = 0;
        _isInPrefix = false;
    }

    private void Put(ReadOnlySpan<byte> run)
    {
        if (!run.IsEmpty)
        {
            run.CopyTo(_output.AsSpan(_to));
            _to += run.Length;
            _afterCr = run[^1] == (byte)'\r';
        }
    }
}
