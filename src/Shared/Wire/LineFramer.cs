using System.Buffers;

namespace MailCluster.Shared.Wire;

/// <summary>The reason why a received line is invalid.</summary>
public enum LineFault
{
    None,

    /// <summary>The line exceeded the current length limit (RFC 5321 §4.5.3.1.9) and was skipped to its end.</summary>
    TooLong,

    /// <summary>The line ended in LF without CR, so it is never run as a command (RFC 5321 §2.3.8).</summary>
    BareLineFeed,
}

/// <summary>
/// Splits a byte stream into lines. The rest of an overlong line is skipped, so the buffer never needs to exceed the
/// line limit. A CR that is not followed by LF is part of the line.
/// </summary>
public struct LineFramer
{
    /// <summary>An unfinished line up to this length is simply searched again when more of it arrives.</summary>
    private const int SearchedAgainMax = 16 * 1024;

    private bool _skipping;

    /// <summary>The number of bytes at the start of a long unfinished line that are known to contain no LF.</summary>
    private long _searched;

    /// <summary>Tries to read one complete line.</summary>
    /// <param name="lineOctetsMax">The maximum line length in bytes, including CRLF. It must be at least 2.</param>
    /// <param name="line">The line without its CRLF; empty if the line is invalid.</param>
    /// <param name="consumed">
    /// The end of the consumed input. While an overlong line is skipped, it advances even if the result is false.
    /// </param>
    /// <returns>True if a complete line, valid or not, was read; false if more input is needed.</returns>
    public bool TryRead(
        in ReadOnlySequence<byte> buffer,
        int lineOctetsMax,
        out ReadOnlySequence<byte> line,
        out SequencePosition consumed,
        out LineFault fault)
    {
        line = default;
        fault = LineFault.None;
        consumed = buffer.Start;

        // A line of legal length has its LF within the limit, so only that part of the buffer is searched.
        var window = !_skipping && buffer.Length > lineOctetsMax ? buffer.Slice(0, lineOctetsMax) : buffer;
        var unsearched = _searched == 0 ? window : window.Slice(Math.Min(_searched, window.Length));
        _searched = 0;
        if (unsearched.PositionOf((byte)'\n') is { } lineFeed)
        {
            consumed = window.GetPosition(1, lineFeed);
            if (_skipping)
            {
                _skipping = false;
                fault = LineFault.TooLong;
                return true;
            }

            var text = window.Slice(0, lineFeed);
            if (text.Length == 0 || LastOctet(text) != (byte)'\r')
            {
                fault = LineFault.BareLineFeed;
                return true;
            }

            line = text.Slice(0, text.Length - 1);
            return true;
        }

        if (_skipping || buffer.Length >= lineOctetsMax)
        {
            if (buffer.Length > window.Length)
            {
                // The line is too long, and its end may already be in the buffer.
                _skipping = true;
                return TryRead(buffer, lineOctetsMax, out line, out consumed, out fault);
            }

            _skipping = true;
            consumed = buffer.End;
        }
        else if (buffer.Length > SearchedAgainMax)
        {
            _searched = buffer.Length;
        }

        return false;
    }

    private static byte LastOctet(in ReadOnlySequence<byte> text) =>
        text.IsSingleSegment ? text.FirstSpan[^1] : text.Slice(text.Length - 1).FirstSpan[0];
}
