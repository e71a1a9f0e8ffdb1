using System.Buffers;
using System.Text;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Sharing;
using MailCluster.Actors.Storage;
using MailCluster.Intake.Inspection;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mime;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Wire;

namespace MailCluster.Intake;

/// <summary>
/// Receives one message. Its beginning (the head) stays in memory, and the rest is staged in the store in chunks as it
/// arrives. A connection holds the head, and one chunk or one of the node's <see cref="TransferBuffers"/> (I8).
/// </summary>
internal sealed class BodySpool : IIncoming, IStagedMessage
{
    private const int FirstHeadOctets = 4 * 1024;

    /// <summary>How many header bytes are filtered at a time. The buffer is on the stack.</summary>
    private const int HeaderPieceOctets = 512;

    private readonly BodyStaging _staging;
    private readonly long _octetsMax;
    private readonly int _headOctetsMax;
    private readonly bool _isBinary;
    private readonly bool _isUtf8;
    private bool _isDotStuffed;
    private bool _hasUtf8Trace;
    private readonly HeaderScanner _headers;
    private readonly IHeaderFilter? _filter;
    private long _searchedOctets;
    private DotUnstuffer _dots;
    private WireOctetCounter _wire;
    private byte[] _head;
    private int _headLength;
    private byte[]? _chunk;
    private int _chunkLength;
    private int _chunks;
    private long _octets;
    private long _inserted;
    private BodyFault _fault;
    private bool _isDropping;
    private int _carry = -1;
    private long _chunkLeft = long.MaxValue;
    private bool _isLastChunk;

    /// <param name="trace">Our trace headers, which are prepended to the message.</param>
    /// <param name="transaction">Its OctetsMax limits the client's bytes. Any excess is read and dropped.</param>
    /// <param name="headOctetsMax">How much stays in memory until the commit; 0 stages everything.</param>
    /// <param name="filter">The header fields that it removes are not stored.</param>
    public BodySpool(
        BodyStaging staging, ReadOnlySpan<byte> trace, SmtpTransaction transaction, bool isDotStuffed,
        HeaderScanner headers, int headOctetsMax = BodyLayout.HeadOctetsMax, IHeaderFilter? filter = null)
    {
        _filter = filter;
        _headOctetsMax = headOctetsMax;
        _head = headOctetsMax > 0 ? ArrayPool<byte>.Shared.Rent(FirstHeadOctets) : [];
        _staging = staging;
        _octetsMax = transaction.OctetsMax;
        _isBinary = transaction.Body == SmtpBodyKind.BinaryMime;
        _isUtf8 = transaction.SmtpUtf8;
        _hasUtf8Trace = !Ascii.IsValid(trace);
        _isDotStuffed = isDotStuffed;
        _headers = headers;
        Append(trace);
        _wire.Add(trace);
        TraceOctets = trace.Length;
    }

    public BodyId Body => _staging.Body;

    /// <summary>The beginning of the message with our trace header; valid until disposal.</summary>
    public ReadOnlyMemory<byte> Head => _head.AsMemory(0, _headLength);

    /// <summary>The length of the trace headers at the start of <see cref="Head"/>.</summary>
    public int TraceOctets { get; private set; }

    public int Chunks => _chunks;

    /// <summary>The stored size, including the trace headers.</summary>
    public long StoredOctets => TraceOctets + _octets;

    public bool IsJunk { get; set; }

    public MessageTraits Traits =>
        (_isBinary ? MessageTraits.Binary : MessageTraits.None)
        | (IsJunk ? MessageTraits.Junk : MessageTraits.None)
        | (_isUtf8 && (_hasUtf8Trace || _headers.HasNonAscii) ? MessageTraits.Utf8Header : MessageTraits.None);

    /// <summary>
    /// The size that RETR sends before dot-stuffing. Every line ends in CRLF; in a binary body, only the last must.
    /// </summary>
    public uint WireOctets => (uint)Math.Min(
        uint.MaxValue, _isBinary ? StoredOctets + (_wire.EndsInCrLf ? 0 : 2) : _wire.Total(finish: true) + _inserted);

    private bool IsFaulty => _fault != BodyFault.None;

    public HeaderScanner Headers => _headers;

    public BodySummary Summary =>
        new(_octets, _headers.HeaderOctets, _headers.ReceivedFields, _headers.LocalReceivedFields, _fault);

    /// <summary>Creates the spool for a message that a client adds to a folder. It is stored unchanged.</summary>
    public static BodySpool ForAppend(BodyStaging staging, long octetsMax, bool isBinary, int headOctetsMax) => new(
        staging, [],
        new SmtpTransaction(
            "", "", SmtpPath.Null, isBinary ? SmtpBodyKind.BinaryMime : SmtpBodyKind.EightBitMime, SmtpUtf8: true, null,
            [], octetsMax),
        isDotStuffed: false, new HeaderScanner([]), headOctetsMax);

    /// <summary>Receives the whole message of a spool from <see cref="ForAppend"/>.</summary>
    /// <exception cref="StoreUnavailableException">The message could not be staged.</exception>
    public async ValueTask ReadAsync(Stream content, CancellationToken cancellationToken)
    {
        using var buffer = MemoryPool<byte>.Shared.Rent(BodyLayout.ChunkOctets);
        while (await content.ReadAsync(buffer.Memory, cancellationToken).ConfigureAwait(false) is > 0 and var length)
        {
            for (var rest = new ReadOnlySequence<byte>(buffer.Memory[..length]); !rest.IsEmpty;)
            {
                _ = Take(rest, out var taken);
                rest = rest.Slice(taken);
                await StoreAsync(isWhole: false).ConfigureAwait(false);
            }
        }

        await FinishAsync().ConfigureAwait(false);
        if (IsFaulty || _isDropping)
        {
            throw new StoreUnavailableException("A new message could not be staged.");
        }
    }

    /// <summary>Announces the size of the next BDAT chunk (RFC 3030 §2). DATA instead ends at CRLF.CRLF.</summary>
    public void ExpectChunk(long octets, bool isLast) => (_chunkLeft, _isLastChunk) = (octets, isLast);

    public bool Take(in ReadOnlySequence<byte> octets, out long taken)
    {
        TakeAll(octets, _chunkLeft, out taken, out var isEnd);
        if (_isDotStuffed)
        {
            return isEnd;
        }

        _chunkLeft -= taken;
        return _chunkLeft == 0;
    }

    public ValueTask StoreAsync(bool isWhole) =>
        isWhole && (_isDotStuffed || _isLastChunk) ? FinishAsync()
        : _chunkLength == _chunk?.Length && !_isDropping ? StageAsync()
        : ValueTask.CompletedTask;

    /// <summary>
    /// Inserts the fields that a submission server adds (RFC 6409 §8) after the trace headers. Also removes anything
    /// before the client's header, and adds a missing empty line after it. Only the head is changed.
    /// </summary>
    public void CompleteHeader(ReadOnlySpan<byte> fields)
    {
        var message = _head.AsSpan(TraceOctets, _headLength - TraceOctets);
        var lead = message[..(int)_headers.LeadOctets];
        var missingAt = _headers.MissingAt ?? long.MaxValue;
        var missing = missingAt <= message.Length ? _headers.Missing : [];
        if (fields.IsEmpty && lead.IsEmpty && missing.IsEmpty)
        {
            return;
        }

        var header = message[lead.Length..(int)Math.Min(missingAt, message.Length)];
        var rest = message[(lead.Length + header.Length)..];
        ReplaceHeadFrom(TraceOctets, [.. fields, .. header, .. missing, .. rest]);
        _hasUtf8Trace |= !Ascii.IsValid(fields);
    }

    /// <summary>Returns the message without our trace headers. Valid until the next change or disposal.</summary>
    public SpooledOctets Octets(IBodyStore bodies) =>
        new(bodies, Body, _head.AsMemory(TraceOctets, _headLength - TraceOctets), _octets);

    /// <summary>Edits the header of a fully received message. Only the part in the head can be edited.</summary>
    /// <returns>False if a field to change is not in the head. Nothing is changed then.</returns>
    public bool Change(HeaderEdit edit)
    {
        if (edit.Apply(Head.Span[TraceOctets..], isWhole: _chunks == 0) is not { } after)
        {
            return false;
        }

        ReplaceHeadFrom(TraceOctets, after);
        _hasUtf8Trace |= edit.AddsUtf8;
        return true;
    }

    /// <summary>Rewrites the Return-Path header, which is the first trace header.</summary>
    public void ChangeSender(SmtpPath sender)
    {
        var path = Encoding.UTF8.GetBytes($"Return-Path: <{TraceHeaders.AddressOf(sender)}>\r\n");
        var added = path.Length - (Head.Span.IndexOf((byte)'\n') + 1);
        ReplaceHeadFrom(0, [.. path, .. Head.Span[(path.Length - added)..]]);
        (TraceOctets, _octets) = (TraceOctets + added, _octets - added);
        _hasUtf8Trace |= sender.NeedsUtf8;
    }

    /// <summary>
    /// Drops the body of a fully received message. The bytes that follow become the new body, unmodified.
    /// </summary>
    /// <param name="newHeader">A replacement header, or null to keep the current one.</param>
    /// <returns>False if the header is longer than the head. Nothing is changed then.</returns>
    public bool BeginBody(long headerOctets, byte[]? newHeader = null)
    {
        if (newHeader is null && TraceOctets + headerOctets > _headLength)
        {
            return false;
        }

        Discard();
        (_chunks, _octets, _isDotStuffed) = (0, _headLength - TraceOctets, false);
        byte[] header = [.. Head.Span[..TraceOctets], .. newHeader ?? Head.Span.Slice(TraceOctets, (int)headerOctets)];
        var isEnded = header is [.., (byte)'\n', (byte)'\n'] or [.., (byte)'\n', (byte)'\r', (byte)'\n'];
        ReplaceHeadFrom(TraceOctets, [.. header.AsSpan(TraceOctets), .. isEnded ? [] : "\r\n"u8]);
        ExpectChunk(long.MaxValue, isLast: true);
        return true;
    }

    /// <summary>
    /// Keeps the buffer of <see cref="Head"/> out of the pool, because a commit in progress may still read it.
    /// </summary>
    public void LeaveHead() => (_head, _headLength) = ([], 0);

    /// <summary>Discards the staged chunks. The buffers are released by <see cref="Dispose"/>.</summary>
    public void Discard() => _staging.Discard();

    public void Dispose()
    {
        if (_head.Length > 0)
        {
            ArrayPool<byte>.Shared.Return(_head);
        }

        _head = [];
        _headLength = 0;
        ReturnChunk();
    }

    /// <summary>Replaces the head of a fully received message, from the given offset on.</summary>
    private void ReplaceHeadFrom(int start, ReadOnlySpan<byte> after)
    {
        var before = Head.Span[start..];
        var whole = ArrayPool<byte>.Shared.Rent(start + after.Length);
        Head.Span[..start].CopyTo(whole);
        after.CopyTo(whole.AsSpan(start));
        _octets += after.Length - before.Length;
        _inserted += WireOctetCounter.Total(after) - WireOctetCounter.Total(before);
        ArrayPool<byte>.Shared.Return(_head);
        (_head, _headLength) = (whole, start + after.Length);
        if (_chunks == 0)
        {
            // Count again, because the last line and its line end may have changed.
            (_wire, _inserted) = (default, 0);
            _wire.Add(Head.Span);
        }
    }

    private void TakeAll(in ReadOnlySequence<byte> buffer, long max, out long taken, out bool isEnd)
    {
        taken = 0;
        isEnd = false;
        foreach (var segment in buffer)
        {
            var span = segment.Span;
            if (span.Length > max - taken)
            {
                span = span[..(int)(max - taken)];
            }

            while (span.Length > 0 && !isEnd)
            {
                var room = Room();
                if (room.IsEmpty)
                {
                    return;
                }

                isEnd = Take(span, room, out var consumed);
                span = span[consumed..];
                taken += consumed;
            }

            if (isEnd || taken == max)
            {
                break;
            }
        }
    }

    /// <summary>
    /// Decodes input into the free space. If that is too small for the decoder, it takes one byte and carries any
    /// overflow to the next chunk.
    /// </summary>
    private bool Take(ReadOnlySpan<byte> input, Span<byte> room, out int consumed)
    {
        if (_filter is { IsOver: false })
        {
            return TakeHeader(_filter, input, room, out consumed);
        }

        if (!_isDotStuffed)
        {
            consumed = Math.Min(input.Length, room.Length);
            input[..consumed].CopyTo(room);
            Keep(room[..consumed]);
            return false;
        }

        if (room.Length > 2)
        {
            var isEnd =
                _dots.Decode(input[..Math.Min(input.Length, room.Length - 2)], room, out consumed, out var written);
            Keep(room[..written]);
            return isEnd;
        }

        Span<byte> scratch = stackalloc byte[4];
        var ended = _dots.Decode(input[..1], scratch, out consumed, out var few);
        var fits = Math.Min(few, room.Length);
        scratch[..fits].CopyTo(room);
        Keep(room[..fits]);
        if (few > fits)
        {
            // At most one byte overflows: the decoder writes only a held-back CR and the byte after it.
            _carry = scratch[fits];
        }

        return ended;
    }

    /// <summary>
    /// Passes input through the header filter. It takes new input only when the filter has no output left.
    /// </summary>
    private bool TakeHeader(IHeaderFilter filter, ReadOnlySpan<byte> input, Span<byte> room, out int consumed)
    {
        consumed = 0;
        var isEnd = false;
        var kept = filter.Read(room);
        if (kept == 0)
        {
            Span<byte> octets = stackalloc byte[HeaderPieceOctets];
            input = input[..Math.Min(input.Length, octets.Length - 2)];
            var written = consumed = input.Length;
            if (_isDotStuffed)
            {
                isEnd = _dots.Decode(input, octets, out consumed, out written);
            }
            else
            {
                input.CopyTo(octets);
            }

            filter.Add(octets[..written]);
            kept = filter.Read(room);
            CountSearched(written);
        }

        Keep(room[..kept]);
        return isEnd;
    }

    /// <summary>
    /// Counts filtered bytes toward the size limit, so that endless removed headers cannot bypass it.
    /// </summary>
    private void CountSearched(int octets)
    {
        _searchedOctets += octets;
        if (_searchedOctets > _octetsMax && !_isDropping)
        {
            _octets = _searchedOctets;
            _isDropping = true;
            Discard();
        }
    }

    private void Keep(ReadOnlySpan<byte> octets)
    {
        if (octets.IsEmpty)
        {
            return;
        }

        _octets += octets.Length;
        _headers.Add(octets);
        if (_isDropping || IsFaulty)
        {
            return;
        }

        if (_octets > _octetsMax || _octets > uint.MaxValue - (64 * 1024))
        {
            // The message will get 552 5.3.4 at its end. Until then, only read and count it.
            _isDropping = true;
            Discard();
            return;
        }

        _wire.Add(octets);
        if (_chunk is null)
        {
            _headLength += octets.Length;
        }
        else
        {
            _chunkLength += octets.Length;
        }
    }

    /// <summary>Returns the space for the next bytes. If it is empty, the chunk must be staged first.</summary>
    private Span<byte> Room()
    {
        if (_isDropping || IsFaulty)
        {
            _chunk ??= ArrayPool<byte>.Shared.Rent(BodyLayout.ChunkOctets);
            return _chunk.AsSpan(0, BodyLayout.ChunkOctets);
        }

        if (_chunk is null)
        {
            if (_headLength >= _headOctetsMax)
            {
                _chunk = _staging.TryRentRun() ?? ArrayPool<byte>.Shared.Rent(BodyLayout.ChunkOctets);
                return ChunkRoom();
            }

            if (_headLength == _head.Length)
            {
                GrowHead();
            }

            return _head.AsSpan(_headLength, Math.Min(_head.Length, BodyLayout.HeadOctetsMax) - _headLength);
        }

        return ChunkRoom();
    }

    private Span<byte> ChunkRoom()
    {
        if (_carry >= 0 && _chunkLength == 0)
        {
            _chunk![0] = (byte)_carry;
            _carry = -1;
            Keep(_chunk.AsSpan(0, 1));
        }

        return _chunk.AsSpan(_chunkLength);
    }

    private void GrowHead()
    {
        var longer = ArrayPool<byte>.Shared.Rent(Math.Min(_head.Length * 4, BodyLayout.HeadOctetsMax));
        _head.AsSpan(0, _headLength).CopyTo(longer);
        ArrayPool<byte>.Shared.Return(_head);
        _head = longer;
    }

    private void Append(ReadOnlySpan<byte> octets)
    {
        while (_head.Length < octets.Length)
        {
            GrowHead();
        }

        octets.CopyTo(_head);
        _headLength = octets.Length;
    }

    private async ValueTask FinishAsync()
    {
        _filter?.End();
        while (_filter is { IsOver: false })
        {
            if (Room().IsEmpty)
            {
                await StageAsync().ConfigureAwait(false);
            }

            var room = Room();
            Keep(room[.._filter.Read(room)]);
        }

        if (_carry >= 0 && !_isDropping && !IsFaulty)
        {
            Room();
        }

        if (_chunkLength > 0 && !_isDropping)
        {
            await StageAsync().ConfigureAwait(false);
        }

        ReturnChunk();
    }

    private async ValueTask StageAsync()
    {
        if (!IsFaulty)
        {
            var outcome =
                await _staging.StageRunAsync(_chunks + 1, _chunk.AsMemory(0, _chunkLength)).ConfigureAwait(false);
            _chunks += (_chunkLength + BodyLayout.ChunkOctets - 1) / BodyLayout.ChunkOctets;
            _fault = outcome switch
            {
                CommitOutcome.Committed => BodyFault.None,
                CommitOutcome.OutOfSpace => BodyFault.OutOfResources,
                _ => BodyFault.Unavailable,
            };
        }

        _chunkLength = 0;
    }

    private void ReturnChunk()
    {
        if (Interlocked.Exchange(ref _chunk, null) is { } chunk)
        {
            _staging.Buffers.Return(chunk);
        }
    }
}
