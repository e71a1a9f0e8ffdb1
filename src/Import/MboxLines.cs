namespace MailCluster.Frontend.Import;

/// <summary>As many octets from an offset on as there are and fit; 0 at the end.</summary>
internal delegate int ReadOctets(Span<byte> buffer, long offset);

/// <summary>The lines of an mbox one after the other, each with the one behind it.</summary>
internal sealed class MboxLines
{
    private const int BufferOctets = 64 * 1024;

    private readonly ReadOctets _read;
    private readonly byte[] _buffer = new byte[BufferOctets];
    private long _position;
    private int _from;
    private int _to;
    private long _count;

    /// <param name="read">Lines end in LF there.</param>
    public MboxLines(ReadOctets read, long start)
    {
        _read = read;
        _position = start;
        Current = ReadLine(new MboxLine());
        Next = ReadLine(new MboxLine());
    }

    /// <summary>Null at the end.</summary>
    public MboxLine? Current { get; private set; }

    /// <summary>Null: the present one is the last.</summary>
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
