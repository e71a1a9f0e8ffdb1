namespace MailCluster.Import;

/// <summary>One line of an mbox: its position in the file and the start of its text.</summary>
internal sealed class MboxLine
{
    /// <summary>The number of bytes kept from each line. The rest is only counted.</summary>
    public const int TextOctetsMax = 1024;

    private readonly byte[] _text = new byte[TextOctetsMax];
    private int _length;

    /// <summary>The line number, starting at 1.</summary>
    public long Number { get; private set; }

    /// <summary>The offset of the line's first byte.</summary>
    public long Start { get; private set; }

    /// <summary>The offset just after the line ending.</summary>
    public long End { get; private set; }

    /// <summary>The text without its line ending.</summary>
    public ReadOnlySpan<byte> Text => _text.AsSpan(0, _length).TrimEnd("\r\n"u8);

    public bool IsBlank => Text.IsEmpty;

    public void Begin(long number, long start)
    {
        Number = number;
        Start = start;
        End = start;
        _length = 0;
    }

    public void Add(ReadOnlySpan<byte> piece)
    {
        var kept = piece[..Math.Min(piece.Length, TextOctetsMax - _length)];
        kept.CopyTo(_text.AsSpan(_length));
        _length += kept.Length;
        End += piece.Length;
    }
}
