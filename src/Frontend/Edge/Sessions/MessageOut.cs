using System.Buffers;
using System.IO.Pipelines;
using MailCluster.Actors.Storage;
using MailCluster.Messages;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Pop3;
using MailCluster.Shared.Wire;

namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>
/// Sends a message to a POP3 client: in one piece if it was read ahead, and otherwise piece by piece from the store.
/// </summary>
/// <param name="bodyLines">The number of body lines for TOP; null for the whole message.</param>
internal sealed class MessageOut(
    MessageEntry entry, int? bodyLines, IBodyStore bodies, TransferBuffers buffers, ILogger log) : IOutgoing
{
    /// <summary>The verdict for a message that is open. Nothing of it has been written yet.</summary>
    public const SendVerdict ReadyToSend = SendVerdict.Sent;

    /// <summary>The size of one read, unless one of the node's <see cref="TransferBuffers"/> is free.</summary>
    private const int ReadOctets = 64 * 1024;

    private const uint BufferOctetsMin = 512;

    /// <summary>
    /// The size of TOP's first read if the body may be in object storage. The row or the pack holds the start of such a
    /// body, which is often all that TOP needs. The margin leaves room for a downgraded header.
    /// </summary>
    private const int TopOctets = ISealedBodies.InlineOctets - 1024;

    private DotStuffer _stuffer = new(entry.EndsLinesInCrLf);
    private TopLimiter _limiter = new(bodyLines);
    private ReadOnlyMemory<byte> _piece;
    private byte[]? _buffer;

    /// <summary>True if the body is lost, and a notice is sent in its place.</summary>
    private bool _isLost;

    /// <summary>The number of bytes read so far.</summary>
    public long Octets { get; private set; }

    /// <summary>Reads the first piece, if the message still exists (STANXPOP3-C0004).</summary>
    /// <returns><see cref="ReadyToSend"/>, or the reason why the message cannot be sent.</returns>
    public async ValueTask<SendVerdict> OpenAsync(ReadAhead ahead, MaildropSnapshot snapshot)
    {
        try
        {
            if (bodyLines is null)
            {
                var prefetched = await TakeAheadAsync(ahead, snapshot).ConfigureAwait(false);
                if (prefetched is { } whole)
                {
                    Take(whole);
                    return ReadyToSend;
                }
            }

            _buffer = RentBuffer();
            var isTopOfObject = bodyLines is not null && bodies.MayBeObject(entry.Octets);
            var firstPiece = isTopOfObject ? _buffer.AsMemory(0, TopOctets) : _buffer;
            var count = await bodies.ReadMessageAsync(
                snapshot.Mailbox, entry.Number, entry.Body, firstPiece, CancellationToken.None).ConfigureAwait(false);
            if (count < 0)
            {
                return SendVerdict.Gone;
            }

            Take(_buffer.AsMemory(0, count));
            if (isTopOfObject && !_limiter.IsDone)
            {
                // TOP needs more than that start. Check the body's object now, while -ERR is still possible.
                await bodies.RequireAsync(entry.Body, entry.Octets).ConfigureAwait(false);
            }

            return ReadyToSend;
        }
        catch (StoreUnavailableException e) when (e.IsBodyLost())
        {
            return await OpenLostAsync(snapshot.Mailbox).ConfigureAwait(false);
        }
        catch (StoreUnavailableException e)
        {
            MessagesLog.StoreUnavailable(log, e.Message);
            return SendVerdict.Unavailable;
        }
    }

    public bool Write(PipeWriter output)
    {
        while (!_piece.IsEmpty)
        {
            if (output.UnflushedBytes >= IOutgoing.UnflushedMax)
            {
                return false;
            }

            _stuffer.Encode(_piece.Span, output.GetSpan(64), out var consumed, out var written);
            output.Advance(written);
            _piece = _piece[consumed..];
        }

        var hasMoreToRead = !_isLost && !_limiter.IsDone && Octets < entry.Octets;
        if (hasMoreToRead)
        {
            return false;
        }

        output.Advance(_stuffer.Finish(output.GetSpan(8)));
        return true;
    }

    public async ValueTask<bool> ReadAsync()
    {
        try
        {
            var count = await bodies.ReadAsync(entry.Body, Octets, _buffer, CancellationToken.None)
                .ConfigureAwait(false);
            Take(_buffer.AsMemory(0, count));
            return count > 0;
        }
        catch (StoreUnavailableException e)
        {
            MessagesLog.StoreUnavailable(log, e.Message);
            return false;
        }
    }

    /// <summary>Returns the buffer to the pool.</summary>
    public void Release()
    {
        if (_buffer is { } buffer)
        {
            _buffer = null;
            buffers.Return(buffer);
        }
    }

    private byte[] RentBuffer()
    {
        var isLarge = bodyLines is null && entry.Octets > ReadOctets && !bodies.MayBeObject(entry.Octets);
        if (isLarge && buffers.TryRent() is { } large)
        {
            return large;
        }

        return ArrayPool<byte>.Shared.Rent((int)Math.Clamp(entry.Octets, BufferOctetsMin, ReadOctets));
    }

    /// <summary>Starts over with the notice that replaces a lost body.</summary>
    private async ValueTask<SendVerdict> OpenLostAsync(MailboxId mailbox)
    {
        try
        {
            if (!await bodies.RecordNoticeAsync(mailbox, entry.Body, [entry.Number]).ConfigureAwait(false))
            {
                return SendVerdict.Gone;
            }

            _isLost = true;
            _limiter = new TopLimiter(bodyLines);
            Octets = 0;
            var notice = await LostMessage.NoticeAsync(bodies, entry.Body, entry.Number.Given).ConfigureAwait(false);
            Take(notice);
            return ReadyToSend;
        }
        catch (StoreUnavailableException e)
        {
            MessagesLog.StoreUnavailable(log, e.Message);
            return SendVerdict.Unavailable;
        }
    }

    private async ValueTask<ReadOnlyMemory<byte>?> TakeAheadAsync(ReadAhead ahead, MaildropSnapshot snapshot)
    {
        try
        {
            return await ahead.TakeAsync(snapshot, entry).ConfigureAwait(false);
        }
        catch (StoreUnavailableException)
        {
            // The ordinary read that follows reports the failure, or succeeds.
            return null;
        }
    }

    /// <summary>Makes the bytes that were read the next piece to send, cut off at the line limit of TOP.</summary>
    private void Take(ReadOnlyMemory<byte> piece)
    {
        Octets += piece.Length;
        var octetsToSend = _limiter.Take(piece.Span);
        _piece = piece[..octetsToSend];
    }
}
