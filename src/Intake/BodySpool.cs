using System.Buffers;
using System.Text;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Mailboxes.Access;
using MailCluster.Actors.Storage;
using MailCluster.Intake.Inspection;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mime;
using MailCluster.Shared.Smtp;

namespace MailCluster.Intake;

/// <summary>
/// Receives one message. Its beginning (the head) stays in memory, and the rest is staged in the store in chunks as it
/// arrives. A connection holds the head, and one chunk or one of the node's <see cref="TransferBuffers"/> (I8).
/// </summary>
/// <remarks>
/// The bytes pass <see cref="BodyDecoder"/> on their way into <see cref="HeadBuffer"/> or <see cref="ChunkBuffer"/>.
/// This class chooses between the two, and applies the size limit. It has nothing to do with <see cref="Spool"/>, the
/// table of copies that are still to be delivered.
/// </remarks>
internal sealed class BodySpool : IIncoming, IStagedMessage
{
    /// <summary>Sizes are stored in 32 bits. This leaves room for the header fields that we add.</summary>
    private const long StorableOctetsMax = uint.MaxValue - (64 * 1024);

    private readonly BodyStaging _staging;
    private readonly long _octetsMax;
    private readonly bool _isBinary;
    private readonly bool _isUtf8;
    private BodyDecoder _decoder;
    private HeadBuffer _head;
    private ChunkBuffer _chunk;
    private WireSize _wireSize;

    /// <summary>The size of the message without our trace headers.</summary>
    private long _octets;

    /// <summary>True if a field that we have added is not ASCII.</summary>
    private bool _hasAddedUtf8;

    private bool _isTooBig;

    /// <summary>The bytes that are left of the current BDAT command.</summary>
    private long _expectedOctets = long.MaxValue;

    private bool _isLastExpected;

    /// <param name="trace">Our trace headers, which are prepended to the message.</param>
    /// <param name="transaction">Its OctetsMax limits the client's bytes. Any excess is read and dropped.</param>
    /// <param name="headOctetsMax">How much stays in memory until the commit; 0 stages everything.</param>
    /// <param name="filter">The header fields that it removes are not stored.</param>
    public BodySpool(
        BodyStaging staging, ReadOnlySpan<byte> trace, SmtpTransaction transaction, bool isDotStuffed,
        HeaderScanner headers, int headOctetsMax = BodyLayout.HeadOctetsMax, IHeaderFilter? filter = null)
    {
        _staging = staging;
        _octetsMax = transaction.OctetsMax;
        _isBinary = transaction.Body == SmtpBodyKind.BinaryMime;
        _isUtf8 = transaction.SmtpUtf8;
        _decoder = new(isDotStuffed, filter);
        _head = new(trace, headOctetsMax);
        _chunk = new(staging);
        _wireSize.Add(trace);
        _hasAddedUtf8 = !Ascii.IsValid(trace);
        Headers = headers;
        TraceOctets = trace.Length;
    }

    public BodyId Body => _staging.Body;

    /// <summary>The beginning of the message with our trace header; valid until disposal.</summary>
    public ReadOnlyMemory<byte> Head => _head.Memory;

    /// <summary>The length of the trace headers at the start of <see cref="Head"/>.</summary>
    public int TraceOctets { get; private set; }

    /// <summary>The number of staged chunks, which follow the head.</summary>
    public int Chunks => _chunk.StagedChunks;

    /// <summary>The stored size, including the trace headers.</summary>
    public long StoredOctets => TraceOctets + _octets;

    public bool IsJunk { get; set; }

    public MessageTraits Traits =>
        (_isBinary ? MessageTraits.Binary : MessageTraits.None)
        | (IsJunk ? MessageTraits.Junk : MessageTraits.None)
        | (HasUtf8Header ? MessageTraits.Utf8Header : MessageTraits.None);

    /// <summary>The size that RETR sends before dot-stuffing.</summary>
    public uint WireOctets
    {
        get
        {
            var octets = _isBinary ? _wireSize.OfBinary(StoredOctets) : _wireSize.OfText;
            return (uint)Math.Min(uint.MaxValue, octets);
        }
    }

    /// <summary>What has been found in the client's header so far.</summary>
    public HeaderScanner Headers { get; }

    public BodySummary Summary =>
        new(_octets, Headers.HeaderOctets, Headers.ReceivedFields, Headers.LocalReceivedFields, _chunk.Fault);

    private bool HasUtf8Header => _isUtf8 && (_hasAddedUtf8 || Headers.HasNonAscii);

    /// <summary>True if the message will be refused at its end. Until then, it is only read and counted.</summary>
    private bool IsDropping => _isTooBig || _chunk.Fault != BodyFault.None;

    /// <summary>The head without our trace headers.</summary>
    private ReadOnlyMemory<byte> ClientHead => Head[TraceOctets..];

    /// <summary>Creates the spool for a message that a client adds to a folder. It is stored unchanged.</summary>
    public static BodySpool ForAppend(BodyStaging staging, long octetsMax, bool isBinary, int headOctetsMax)
    {
        var kind = isBinary ? SmtpBodyKind.BinaryMime : SmtpBodyKind.EightBitMime;
        var transaction = new SmtpTransaction(
            Helo: "", Protocol: "", SmtpPath.Null, kind, SmtpUtf8: true, User: null, Recipients: [], octetsMax);
        return new(staging, trace: [], transaction, isDotStuffed: false, new HeaderScanner([]), headOctetsMax);
    }

    /// <summary>Receives the whole message of a spool from <see cref="ForAppend"/>.</summary>
    /// <exception cref="StoreUnavailableException">The message could not be staged.</exception>
    public async ValueTask ReadAsync(Stream content, CancellationToken cancellationToken)
    {
        using var buffer = MemoryPool<byte>.Shared.Rent(BodyLayout.ChunkOctets);
        while (await content.ReadAsync(buffer.Memory, cancellationToken).ConfigureAwait(false) is > 0 and var length)
        {
            var rest = new ReadOnlySequence<byte>(buffer.Memory[..length]);
            while (!rest.IsEmpty)
            {
                _ = Take(rest, out var taken);
                rest = rest.Slice(taken);
                await StoreAsync(isWhole: false).ConfigureAwait(false);
            }
        }

        await FinishAsync().ConfigureAwait(false);
        if (IsDropping)
        {
            throw new StoreUnavailableException("A new message could not be staged.");
        }
    }

    /// <summary>Announces the size of the next BDAT chunk (RFC 3030 §2). DATA instead ends at CRLF.CRLF.</summary>
    public void ExpectChunk(long octets, bool isLast)
    {
        _expectedOctets = octets;
        _isLastExpected = isLast;
    }

    public bool Take(in ReadOnlySequence<byte> octets, out long taken)
    {
        var isEndOfData = TakeSegments(octets, _expectedOctets, out taken);
        if (_decoder.IsDotStuffed)
        {
            return isEndOfData;
        }

        _expectedOctets -= taken;
        return _expectedOctets == 0;
    }

    public ValueTask StoreAsync(bool isWhole)
    {
        var isEndOfMessage = isWhole && (_decoder.IsDotStuffed || _isLastExpected);
        if (isEndOfMessage)
        {
            return FinishAsync();
        }

        if (_chunk.IsFull && !_isTooBig)
        {
            return StageAsync();
        }

        return ValueTask.CompletedTask;
    }

    /// <summary>
    /// Inserts the fields that a submission server adds (RFC 6409 §8) after the trace headers. Also removes anything
    /// before the client's header, and adds a missing empty line after it. Only the head is changed.
    /// </summary>
    public void CompleteHeader(ReadOnlySpan<byte> fields)
    {
        if (HeadEdits.Complete(ClientHead.Span, Headers, fields) is { } completed)
        {
            ReplaceClientHead(completed);
            _hasAddedUtf8 |= !Ascii.IsValid(fields);
        }
    }

    /// <summary>Returns the message without our trace headers. Valid until the next change or disposal.</summary>
    public SpooledOctets Octets(IBodyStore bodies) => new(bodies, Body, ClientHead, _octets);

    /// <summary>Edits the header of a fully received message. Only the part in the head can be edited.</summary>
    /// <returns>False if a field to change is not in the head. Nothing is changed then.</returns>
    public bool Change(HeaderEdit edit)
    {
        if (edit.Apply(ClientHead.Span, isWhole: Chunks == 0) is not { } edited)
        {
            return false;
        }

        ReplaceClientHead(edited);
        _hasAddedUtf8 |= edit.AddsUtf8;
        return true;
    }

    /// <summary>Rewrites the Return-Path header, which is the first trace header.</summary>
    public void ChangeSender(SmtpPath sender)
    {
        var edited = HeadEdits.WithReturnPath(Head.Span, sender);
        TraceOctets += edited.Length - _head.Length;
        ReplaceHeadFrom(0, edited);
        _hasAddedUtf8 |= sender.NeedsUtf8;
    }

    /// <summary>
    /// Drops the body of a fully received message. The bytes that follow become the new body, unmodified.
    /// </summary>
    /// <param name="newHeader">A replacement header, or null to keep the current one.</param>
    /// <returns>False if the header is longer than the head. Nothing is changed then.</returns>
    public bool BeginBody(long headerOctets, byte[]? newHeader = null)
    {
        if (newHeader is null && headerOctets > ClientHead.Length)
        {
            return false;
        }

        _chunk.Restart();
        _octets = ClientHead.Length;
        _decoder.IsDotStuffed = false;
        var header = newHeader ?? ClientHead.Span[..(int)headerOctets];
        ReplaceClientHead(HeadEdits.EndHeader(Head.Span[..TraceOctets], header));
        ExpectChunk(long.MaxValue, isLast: true);
        return true;
    }

    /// <summary>
    /// Keeps the buffer of <see cref="Head"/> out of the pool, because a commit in progress may still read it.
    /// </summary>
    public void LeaveHead() => _head.Abandon();

    /// <summary>Discards the staged chunks. The buffers are released by <see cref="Dispose"/>.</summary>
    public void Discard() => _staging.Discard();

    public void Dispose()
    {
        _head.Release();
        _chunk.Release();
    }

    private void ReplaceClientHead(ReadOnlySpan<byte> replacement)
    {
        _octets += replacement.Length - ClientHead.Length;
        ReplaceHeadFrom(TraceOctets, replacement);
    }

    /// <summary>Replaces the head of a fully received message, from the given offset on.</summary>
    private void ReplaceHeadFrom(int start, ReadOnlySpan<byte> replacement)
    {
        _wireSize.Replace(Head.Span[start..], replacement);
        _head.ReplaceFrom(start, replacement);
        if (Chunks == 0)
        {
            // The head is the whole message, so its last line and that line's end may have changed.
            _wireSize.Recount(Head.Span);
        }
    }

    /// <summary>Takes input until the chunk is full or the maximum is reached. Returns true at DATA's end.</summary>
    private bool TakeSegments(in ReadOnlySequence<byte> buffer, long max, out long taken)
    {
        taken = 0;
        foreach (var segment in buffer)
        {
            var input = segment.Span;
            if (input.Length > max - taken)
            {
                input = input[..(int)(max - taken)];
            }

            while (!input.IsEmpty)
            {
                var room = Room();
                if (room.IsEmpty)
                {
                    return false;
                }

                var isEndOfData = _decoder.Decode(input, room, out var consumed, out var written);
                LimitFilteredOctets();
                Keep(room[..written]);
                input = input[consumed..];
                taken += consumed;
                if (isEndOfData)
                {
                    return true;
                }
            }

            if (taken == max)
            {
                break;
            }
        }

        return false;
    }

    /// <summary>Applies the size limit to the filter's input, so that endless removed fields cannot pass it.</summary>
    private void LimitFilteredOctets()
    {
        if (_decoder.FilteredOctets > _octetsMax && !_isTooBig)
        {
            _octets = _decoder.FilteredOctets;
            DropAsTooBig();
        }
    }

    /// <summary>The message will get 552 5.3.4 at its end.</summary>
    private void DropAsTooBig()
    {
        _isTooBig = true;
        Discard();
    }

    /// <summary>Returns the space for the next bytes. If it is empty, the chunk must be staged first.</summary>
    private Span<byte> Room()
    {
        if (IsDropping)
        {
            return _chunk.Scratch();
        }

        if (!_chunk.IsRented && !_head.IsFull)
        {
            return _head.Room();
        }

        // A decoded byte that did not fit into the previous buffer starts the new chunk.
        if (_decoder.Overflow is { } overflow && _chunk.Length == 0)
        {
            _decoder.Overflow = null;
            var first = _chunk.Room()[..1];
            first[0] = overflow;
            Keep(first);
        }

        return _chunk.Room();
    }

    /// <summary>Adds the bytes that have just been written to the start of <see cref="Room"/>.</summary>
    private void Keep(ReadOnlySpan<byte> octets)
    {
        if (octets.IsEmpty)
        {
            return;
        }

        _octets += octets.Length;
        Headers.Add(octets);
        if (IsDropping)
        {
            return;
        }

        if (_octets > _octetsMax || _octets > StorableOctetsMax)
        {
            DropAsTooBig();
            return;
        }

        _wireSize.Add(octets);
        if (_chunk.IsRented)
        {
            _chunk.Advance(octets.Length);
        }
        else
        {
            _head.Advance(octets.Length);
        }
    }

    /// <summary>Stores what the decoder and the chunk still hold at the end of the message.</summary>
    private async ValueTask FinishAsync()
    {
        _decoder.EndInput();
        while (_decoder.IsFiltering)
        {
            if (Room().IsEmpty)
            {
                await StageAsync().ConfigureAwait(false);
            }

            var room = Room();
            var written = _decoder.ReadFiltered(room);
            Keep(room[..written]);
        }

        if (_decoder.Overflow is not null && !IsDropping)
        {
            // Asking for room moves that byte into the chunk.
            _ = Room();
        }

        if (_chunk.Length > 0 && !_isTooBig)
        {
            await StageAsync().ConfigureAwait(false);
        }

        _chunk.Release();
    }

    private async ValueTask StageAsync()
    {
        if (_chunk.Fault == BodyFault.None)
        {
            var outcome = await _chunk.StageAsync().ConfigureAwait(false);
            _chunk.EndStaging(outcome);
        }

        _chunk.Clear();
    }
}
