namespace MailCluster.Import;

/// <summary>Reads bytes at an offset into the buffer. Returns the count, or 0 at the end of the file.</summary>
internal delegate int ReadOctets(Span<byte> buffer, long offset);

/// <summary>Reads an mbox line by line, with one line of lookahead.</summary>
internal sealed class MboxLines
{
    private const int BufferOctets = 64 * 1024;

    private readonly ReadOctets _read;
    private readonly byte[] _buffer = new byte[BufferOctets];
    private long _position;
    private int _from;
    private int _to;
    private long _count;

    /// <param name="read">Reads the file. Its lines must end in LF.</param>
    public MboxLines(ReadOctets read, long start)
    {
        _read = read;
        _position = start;
        Current = ReadLine(new MboxLine());
        Next = ReadLine(new MboxLine());
    }

    /// <summary>The current line, or null at the end of the file.</summary>
    public MboxLine? Current { get; private set; }

    /// <summary>The next line, or null if the current line is the last.</summary>
    public MboxLine? Next { get; private set; }

    public void Advance()
    {
        var free = Current;
        Current = Next;
        Next = Next is null || free is null ? null : ReadLine(free);
    }

    private MboxLine? ReadLine(MboxLine line)
    {
        line.Begin(_count + 1, _position);
        while (true)
        {
            if (_from == _to)
            {
                _from = 0;
                _to = _read(_buffer, _position);
                if (_to == 0)
                {
                    break;
                }
            }

            var piece = _buffer.AsSpan(_from, _to - _from);
            var lineFeed = piece.IndexOf((byte)'\n');
            piece = lineFeed < 0 ? piece : piece[..(lineFeed + 1)];
            line.Add(piece);
            _from += piece.Length;
            _position += piece.Length;
            if (lineFeed >= 0)
            {
                break;
            }
        }

        _count++;
        return line.End > line.Start ? line : null;
    }
}
