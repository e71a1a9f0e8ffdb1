namespace MailCluster.Frontend.Import;

/// <summary>One line of an mbox: where it lies, and as much of its text as can matter.</summary>
internal sealed class MboxLine
{
    /// <summary>The rest only counts.</summary>
    public const int TextOctetsMax = 1024;

    private readonly byte[] _text = new byte[TextOctetsMax];
    private int _length;

    /// <summary>From 1.</summary>
    public long Number { get; private set; }

    /// <summary>Offset of its first octet.</summary>
    public long Start { get; private set; }

    /// <summary>Offset behind its line end.</summary>
    public long End { get; private set; }

    /// <summary>Without its line end.</summary>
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
