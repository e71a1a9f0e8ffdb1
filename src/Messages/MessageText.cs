using System.Buffers;
using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Mime;
using MailCluster.Shared.Wire;

namespace MailCluster.Frontend.Imap;

/// <summary>
/// A stored message as clients count its octets: every line ended by CRLF, as POP3 sends it. One that is stored so is
/// read in pieces from where they are wanted; any other is turned into that form first, in memory.
/// </summary>
/// <param name="beginning">What was read of it already, as it is stored.</param>
internal sealed class MessageText(IBodyStore bodies, FolderMessage message, ReadOnlyMemory<byte> beginning = default)
{
    /// <summary>Mostly all of the header: it is asked for again and again.</summary>
    public const int HeaderOctets = 8 * 1024;

    private const int ReadOctets = 64 * 1024;

    private ReadOnlyMemory<byte> _beginning = beginning;
    private byte[]? _whole;

    // Where a parser is that asks for little at a time.
    private ReadOnlyMemory<byte> _piece;
    private long _pieceStart;

    /// <summary>As RFC822.SIZE names it.</summary>
    public long Length => message.WireOctets;

    /// <summary>Read in place of the store; null: the text is the stored one.</summary>
    private EditedText? Edited { get; init; }

    private bool IsStoredSo =>
        message.Octets == message.WireOctets || (message.Traits & MessageTraits.Binary) != 0;

    /// <summary>This text with some ranges in another form; itself when there are none.</summary>
    public MessageText With(ImmutableArray<TextEdit> edits)
    {
        if (edits.IsEmpty)
        {
            return this;
        }

        var edited = new EditedText(this, edits);
        var octets = checked((uint)edited.Length);
        return new(bodies, message with { Octets = octets, WireOctets = octets }) { Edited = edited };
    }

    /// <summary>A range that is small enough to be held, such as a header. Empty: the message is gone.</summary>
    public async ValueTask<byte[]> ReadRangeAsync(long start, long end)
    {
        var octets = new byte[end - start];
        var count = await ReadAsync(start, octets).ConfigureAwait(false);
        return count == octets.Length ? octets : octets[..Math.Max(count, 0)];
    }

    /// <summary>How many were read; fewer than there is room for only at the end. -1: the message is gone.</summary>
    /// <exception cref="StoreUnavailableException">The store cannot be read.</exception>
    public async ValueTask<int> ReadAsync(long offset, Memory<byte> destination)
    {
        if (offset >= Length)
        {
            return 0;
        }

        if (IsStoredSo)
        {
            var count = await ReadStoredAsync(offset, destination).ConfigureAwait(false);
            return count < 0 ? -1 : count + WriteLastLineEnd(offset + count, destination.Span[count..]);
        }

        _whole ??= await ReadWholeAsync().ConfigureAwait(false);
        if (_whole.Length == 0)
        {
            return -1;
        }

        return Copy(_whole.AsMemory((int)Math.Min(offset, _whole.Length)), destination);
    }

    /// <summary>False: it has to be read. The octets are valid as long as what was read already.</summary>
    public bool TryPeek(long start, long end, out ReadOnlyMemory<byte> octets)
    {
        var isThere = IsStoredSo && end <= _beginning.Length;
        octets = isThere ? _beginning[(int)start..(int)end] : default;
        return isThere;
    }

    /// <summary>Up to and with its empty line; empty if the message is only text. Null: the message is gone.</summary>
    /// <param name="octetsEnough">Reading stops anywhere behind so many octets.</param>
    /// <exception cref="StoreUnavailableException">The store cannot be read.</exception>
    public async ValueTask<ReadOnlyMemory<byte>?> ReadHeaderAsync(int octetsEnough = int.MaxValue)
    {
        if (IsStoredSo && HeaderSection.Length(_beginning.Span) is > 0 and var known)
        {
            return _beginning[..(HeaderSection.FirstField(_beginning.Span) < 0 ? 0 : known)];
        }

        var (octets, length) = (new ArrayBufferWriter<byte>(HeaderOctets), -1);
        while (length < 0 && octets.WrittenCount < Length && octets.WrittenCount <= octetsEnough)
        {
            var count = await ReadAsync(octets.WrittenCount, octets.GetMemory(HeaderOctets)).ConfigureAwait(false);
            if (count <= 0)
            {
                return null;
            }

            octets.Advance(count);
            length = HeaderSection.FirstField(octets.WrittenSpan) < 0 ? 0
                : HeaderSection.Length(octets.WrittenSpan, searched: octets.WrittenCount - count);
        }

        return length < 0 ? octets.WrittenMemory : octets.WrittenMemory[..length];
    }

    private static int Copy(ReadOnlyMemory<byte> source, Memory<byte> destination)
    {
        var count = Math.Min(source.Length, destination.Length);
        source[..count].CopyTo(destination);
        return count;
    }

    /// <summary>Fewer than there is room for only at the end; -1: the message is gone.</summary>
    private async ValueTask<int> ReadStoredAsync(long offset, Memory<byte> destination)
    {
        var wanted = (int)Math.Clamp(message.Octets - offset, 0, destination.Length);
        if (_beginning.IsEmpty && offset < HeaderOctets && wanted > 0)
        {
            var first = new byte[Math.Min(HeaderOctets, message.Octets)];
            if (await FetchAsync(0, first).ConfigureAwait(false) < first.Length)
            {
                return -1;
            }

            _beginning = first;
        }

        for (var done = 0; done < wanted;)
        {
            var count = await ReadMoreAsync(offset + done, destination[done..wanted]).ConfigureAwait(false);
            if (count <= 0)
            {
                return -1;
            }

            done += count;
        }

        return wanted;
    }

    private async ValueTask<int> ReadMoreAsync(long offset, Memory<byte> destination)
    {
        if (offset < _beginning.Length)
        {
            return Copy(_beginning[(int)offset..], destination);
        }

        if (destination.Length >= ReadOctets / 2)
        {
            return await FetchAsync(offset, destination).ConfigureAwait(false);
        }

        if (offset < _pieceStart || offset >= _pieceStart + _piece.Length)
        {
            var piece = new byte[Math.Min(ReadOctets, message.Octets - offset)];
            var count = await FetchAsync(offset, piece).ConfigureAwait(false);
            (_pieceStart, _piece) = (offset, piece.AsMemory(0, count));
        }

        return Copy(_piece[(int)(offset - _pieceStart)..], destination);
    }

    private ValueTask<int> FetchAsync(long offset, Memory<byte> destination) =>
        Edited?.ReadAsync(offset, destination)
            ?? bodies.ReadAsync(message.Body, offset, destination, CancellationToken.None);

    /// <summary>A binary message that does not end in CRLF gets one, which <see cref="Length"/> counts.</summary>
    private int WriteLastLineEnd(long offset, Span<byte> destination)
    {
        if (offset < message.Octets)
        {
            return 0;
        }

        var missing = "\r\n"u8[(int)(offset - message.Octets)..(int)(Length - message.Octets)];
        missing = missing[..Math.Min(missing.Length, destination.Length)];
        missing.CopyTo(destination);
        return missing.Length;
    }

    private async ValueTask<byte[]> ReadWholeAsync()
    {
        var whole = new ArrayBufferWriter<byte>((int)message.WireOctets);
        var piece = ArrayPool<byte>.Shared.Rent(ReadOctets);
        try
        {
            var isAfterCr = false;
            for (long offset = 0; offset < message.Octets;)
            {
                var count = await ReadStoredAsync(offset, piece).ConfigureAwait(false);
                if (count <= 0)
                {
                    return [];
                }

                LineEnds.Write(whole, piece.AsSpan(0, count), ref isAfterCr);
                offset += count;
            }
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(piece);
        }

        if (!whole.WrittenSpan.EndsWith("\n"u8))
        {
            whole.Write("\r\n"u8);
        }

        return whole.WrittenSpan.ToArray();
    }
}
