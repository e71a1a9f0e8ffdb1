using System.Buffers;
using System.Buffers.Text;
using System.Collections.Immutable;

namespace MailCluster.Messages;

/// <summary>A range of a message that is replaced when the message is sent.</summary>
/// <param name="Replacement">The new bytes, or null to encode the range itself in base64.</param>
internal readonly record struct TextEdit(long Start, long End, byte[]? Replacement);

/// <summary>A message with some ranges replaced, read from any offset without holding the whole in memory.</summary>
internal sealed class EditedText
{
    // 57 bytes encode to a line of 76 characters plus CRLF (RFC 2045 §6.8).
    private const int PlainLine = 57;
    private const int EncodedLine = 78;

    private readonly MessageText _original;
    private readonly ImmutableArray<TextEdit> _edits;

    /// <summary>Where each edit ends in the edited text.</summary>
    private readonly long[] _ends;

    /// <param name="edits">The edits in ascending order. They must not overlap.</param>
    public EditedText(MessageText original, ImmutableArray<TextEdit> edits)
    {
        (_original, _edits, _ends) = (original, edits, new long[edits.Length]);
        var growth = 0L;
        for (var i = 0; i < edits.Length; i++)
        {
            growth += LengthOf(edits[i]) - (edits[i].End - edits[i].Start);
            _ends[i] = edits[i].End + growth;
        }

        Length = original.Length + growth;
    }

    public long Length { get; }

    /// <summary>Fills the destination, unless the text ends first or the message was deleted.</summary>
    public async ValueTask<int> ReadAsync(long offset, Memory<byte> destination)
    {
        var done = 0;
        while (done < destination.Length
            && await ReadSomeAsync(offset + done, destination[done..]).ConfigureAwait(false) is > 0 and var count)
        {
            done += count;
        }

        return done;
    }

    private static long LengthOf(TextEdit edit)
    {
        var (lines, rest) = Math.DivRem(edit.End - edit.Start, PlainLine);
        return edit.Replacement?.Length
            ?? (lines * EncodedLine) + (rest == 0 ? 0 : Base64.GetMaxEncodedToUtf8Length((int)rest) + 2);
    }

    private ValueTask<int> ReadSomeAsync(long offset, Memory<byte> destination)
    {
        var at = Array.BinarySearch(_ends, offset + 1);
        at = at < 0 ? ~at : at;
        if (at == _edits.Length)
        {
            return _original.ReadAsync(offset - (Length - _original.Length), destination);
        }

        var edit = _edits[at];
        var within = offset - (_ends[at] - LengthOf(edit));
        if (within < 0)
        {
            return _original.ReadAsync(edit.Start + within, destination[..(int)Math.Min(-within, destination.Length)]);
        }

        destination = destination[..(int)Math.Min(_ends[at] - offset, destination.Length)];
        if (edit.Replacement is not { } replacement)
        {
            return EncodeAsync(edit, within, destination);
        }

        replacement.AsMemory((int)within, destination.Length).CopyTo(destination);
        return new(destination.Length);
    }

    /// <param name="offset">The offset within the base64 text of the range.</param>
    private async ValueTask<int> EncodeAsync(TextEdit edit, long offset, Memory<byte> destination)
    {
        var (firstLine, skipped) = Math.DivRem(offset, EncodedLine);
        var lines = (int)((skipped + destination.Length + EncodedLine - 1) / EncodedLine);
        var start = edit.Start + (firstLine * PlainLine);
        var plain = new byte[Math.Min(lines * PlainLine, edit.End - start)];
        if (await _original.ReadAsync(start, plain).ConfigureAwait(false) < plain.Length)
        {
            return 0;
        }

        var encoded = new ArrayBufferWriter<byte>(lines * EncodedLine);
        for (var at = 0; at < plain.Length; at += PlainLine)
        {
            var line = plain.AsSpan(at, Math.Min(PlainLine, plain.Length - at));
            _ = Base64.EncodeToUtf8(line, encoded.GetSpan(EncodedLine), out _, out var written);
            encoded.Advance(written);
            encoded.Write("\r\n"u8);
        }

        encoded.WrittenMemory.Slice((int)skipped, destination.Length).CopyTo(destination);
        return destination.Length;
    }
}
