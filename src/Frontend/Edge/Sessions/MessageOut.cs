using System.Buffers;
using System.IO.Pipelines;
using MailCluster.Actors.Storage;
using MailCluster.Frontend.Imap;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Pop3;
using MailCluster.Shared.Wire;

namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>
/// A message on its way to the client, in pieces: one if it was read ahead, otherwise up to 64 KiB at a time from the
/// store.
/// </summary>
/// <param name="bodyLines">Lines after the header (TOP); null: all of it.</param>
internal sealed class MessageOut(MessageEntry entry, int? bodyLines, IBodyStore bodies, ILogger log)
    : IOutgoing
{
    /// <summary>One read of a body; it also bounds what a RETR holds in memory beside the pipe.</summary>
    private const int ReadOctets = 64 * 1024;

    private DotStuffer _stuffer = new(entry.EndsLinesInCrLf);
    private TopLimiter _limiter = new(bodyLines);
    private ReadOnlyMemory<byte> _piece;
    private byte[]? _buffer;

    /// <summary>Octets of the message that were fetched so far.</summary>
    public long Octets { get; private set; }

    /// <summary>Fetches the first piece, if the message is still there (STANXPOP3-C0004).</summary>
    public async ValueTask<SendVerdict> OpenAsync(ReadAhead ahead, MaildropSnapshot snapshot)
    {
        try
        {
            if (bodyLines is null && await TakeAheadAsync(ahead, snapshot).ConfigureAwait(false) is { } whole)
            {
                Take(whole);
                return SendVerdict.Sent;
            }

            _buffer = ArrayPool<byte>.Shared.Rent((int)Math.Min(ReadOctets, Math.Max(entry.Octets, 512u)));
            var count = await bodies.ReadMessageAsync(
                snapshot.Mailbox, entry.Number, entry.Body, _buffer, CancellationToken.None).ConfigureAwait(false);
            if (count < 0)
            {
                return SendVerdict.Gone;
            }

            Take(_buffer.AsMemory(0, count));
            return SendVerdict.Sent;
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

        if (!_limiter.IsDone && Octets < entry.Octets)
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

    /// <summary>Gives back what it holds.</summary>
    public void Release()
    {
        if (_buffer is { } buffer)
        {
            _buffer = null;
            ArrayPool<byte>.Shared.Return(buffer);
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

    private void Take(ReadOnlyMemory<byte> piece)
    {
        Octets += piece.Length;
        _piece = piece[.._limiter.Take(piece.Span)];
    }
}
