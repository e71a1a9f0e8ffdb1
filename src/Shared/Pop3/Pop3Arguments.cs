using MailCluster.Shared.Wire;

namespace MailCluster.Shared.Pop3;

/// <summary>
/// Reads a command's arguments, which are separated by spaces and tabs (RFC 1939 §3, STANXPOP3-NV-2.1.1). Only the
/// length of the whole line is limited, not that of an argument (NV-2.1.2).
/// </summary>
internal ref struct Pop3Arguments(ReadOnlySpan<byte> text)
{
    private AsciiCursor _cursor = new(text);

    public readonly bool IsEmpty => _cursor.Rest.IndexOfAnyExcept((byte)' ', (byte)'\t') < 0;

    /// <summary>
    /// The unread text, including its leading separator. PASS reads its password from it (STANXPOP3-V0011).
    /// </summary>
    public readonly ReadOnlySpan<byte> Verbatim => _cursor.Rest;

    public bool TryTakeWord(out ReadOnlySpan<byte> word)
    {
        while (_cursor.TryTake((byte)' ') || _cursor.TryTake((byte)'\t'))
        {
        }

        var end = _cursor.Rest.IndexOfAny((byte)' ', (byte)'\t');
        word = _cursor.Take(end < 0 ? _cursor.Rest.Length : end);
        return !word.IsEmpty;
    }

    /// <summary>
    /// Reads a decimal number. A value that overflows becomes int.MaxValue, which exceeds any real message or line
    /// count.
    /// </summary>
    public bool TryTakeNumber(out int value)
    {
        value = 0;
        if (!TryTakeWord(out var word) || word.ContainsAnyExceptInRange((byte)'0', (byte)'9'))
        {
            return false;
        }

        foreach (var digit in word)
        {
            var next = ((long)value * 10) + (digit - '0');
            value = (int)Math.Min(next, int.MaxValue);
        }

        return true;
    }
}
