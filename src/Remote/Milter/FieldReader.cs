using System.Buffers;

namespace MailCluster.Remote.Milter;

/// <summary>Reads a message header field by field, in bounded memory.</summary>
internal sealed class FieldReader(IOctets octets)
{
    /// <summary>A milter packet holds at most 65,535 bytes, so longer fields are truncated.</summary>
    public const int FieldOctetsMax = 65_535 - 2;

    private readonly byte[] _buffer = new byte[16 * 1024];
    private readonly ArrayBufferWriter<byte> _field = new(256);
    private int _from;
    private int _to;

    /// <summary>The number of bytes consumed so far. After the last field, this is the offset of the body.</summary>
    public long Offset { get; private set; }

    /// <summary>
    /// Returns the next field with its line ends. The memory is valid until the next call. An empty result means that
    /// the header has ended and its blank line has been consumed.
    /// </summary>
    public async ValueTask<ReadOnlyMemory<byte>> ReadAsync(CancellationToken cancellationToken)
    {
        _field.ResetWrittenCount();
        await FillAsync(2, cancellationToken).ConfigureAwait(false);
        var ahead = _buffer.AsSpan(_from, _to - _from);
        if (ahead.StartsWith("\n"u8) || ahead.StartsWith("\r\n"u8))
        {
            Advance(ahead[0] == (byte)'\n' ? 1 : 2);
            return default;
        }

        while (_to > _from)
        {
            if (TakeLine())
            {
                await FillAsync(1, cancellationToken).ConfigureAwait(false);
                if (_to == _from || _buffer[_from] is not ((byte)' ' or (byte)'\t'))
                {
                    break;
                }
            }
            else
            {
                await FillAsync(1, cancellationToken).ConfigureAwait(false);
            }
        }

        return _field.WrittenMemory;
    }

    /// <summary>Consumes buffered bytes up to the end of the line. Returns true if the line has ended.</summary>
    private bool TakeLine()
    {
        var there = _buffer.AsSpan(_from, _to - _from);
        var end = there.IndexOf((byte)'\n');
        var taken = there[..(end < 0 ? there.Length : end + 1)];
        _field.Write(taken[..Math.Min(taken.Length, FieldOctetsMax - _field.WrittenCount)]);
        Advance(taken.Length);
        return end >= 0;
    }

    private void Advance(int count)
    {
        _from += count;
        Offset += count;
    }

    /// <summary>Reads until this many bytes are buffered or the message ends.</summary>
    private async ValueTask FillAsync(int count, CancellationToken cancellationToken)
    {
        if (_to - _from >= count)
        {
            return;
        }

        _buffer.AsSpan(_from, _to - _from).CopyTo(_buffer);
        (_from, _to) = (0, _to - _from);
        _to += await octets.ReadAsync(Offset + _to, _buffer.AsMemory(_to), cancellationToken).ConfigureAwait(false);
    }
}
