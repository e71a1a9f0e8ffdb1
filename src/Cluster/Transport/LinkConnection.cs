using System.Buffers;
using System.Buffers.Binary;
using System.Net.Security;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Remote.Transport;
using Google.Protobuf;

namespace MailCluster.Frontend.Cluster.Transport;

/// <summary>
/// One Akka.Remote connection. Each frame is a 4-byte little-endian length followed by the payload. The writing thread
/// starts the send, unless a send is in progress and picks the frame up. Received frames are dispatched on the socket's
/// thread.
/// </summary>
/// <param name="flushWait">How long pending data may take to be sent when the connection is closing.</param>
internal sealed class LinkConnection(
    Socket socket, Stream stream, Address local, Address remote, TimeSpan flushWait, LinkDependencies around)
    : AssociationHandle(local, remote)
{
    /// <summary>Maximum frame size in bytes. A link's pack is at most 128 KiB.</summary>
    public const int FrameMax = 256_000;

    private const int LengthOctets = 4;

    /// <summary>Maximum bytes waiting to be sent. Above it, Akka keeps further messages and retries.</summary>
    private const int WaitingMax = 1024 * 1024;

    /// <summary>A send buffer that has grown beyond this many bytes is not reused.</summary>
    private const int KeptOctets = 256 * 1024;

    /// <summary>
    /// Initial size of the receive buffer. It grows as needed to hold a frame of <see cref="FrameMax"/>.
    /// </summary>
    private const int RoomOctets = 16 * 1024;

    private readonly Lock _gate = new();
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private ArrayBufferWriter<byte> _waiting = new();
    private ArrayBufferWriter<byte> _leaving = new();
    private bool _isSending;
    private bool _isParting;

    /// <summary>Completes when the socket is closed, by either side.</summary>
    public Task Ended => _ended.Task;

    /// <summary>Queues a frame. Returns false if the buffer is full or the connection is closing.</summary>
    public override bool Write(ByteString payload)
    {
        lock (_gate)
        {
            if (_isParting || _waiting.WrittenCount > WaitingMax)
            {
                return false;
            }

            var frame = _waiting.GetSpan(LengthOctets + payload.Length);
            BinaryPrimitives.WriteInt32LittleEndian(frame, payload.Length);
            payload.Span.CopyTo(frame[LengthOctets..]);
            _waiting.Advance(LengthOctets + payload.Length);
            if (_isSending)
            {
                return true;
            }

            _isSending = true;
        }

        _ = SendAsync();
        return true;
    }

    /// <summary>Closes the connection after sending what was written.</summary>
    public void Part()
    {
        bool isIdle;
        lock (_gate)
        {
            if (_isParting)
            {
                return;
            }

            _isParting = true;
            isIdle = !_isSending;
            _isSending = true;
        }

        if (isIdle)
        {
            _ = SendAsync();
        }

        _ = CloseLaterAsync();
    }

    [Obsolete("Akka's, which calls it through the one that takes a reason.")]
    public override void Disassociate() => Part();

    /// <summary>Reads frames until the connection closes. It starts once Akka has registered a listener.</summary>
    public async Task ReadAsync()
    {
        var listener = await ReadHandlerSource.Task.ConfigureAwait(false);
        try
        {
            await ReadFramesAsync(listener).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is IOException or SocketException or ObjectDisposedException)
        {
            // The peer is gone, or this side has closed.
        }
        catch (InvalidDataException failure)
        {
            around.Refused(LinkFault.NotANode, RemoteAddress.Host, failure.Message);
        }

        Close();
        listener.Notify(new Disassociated(DisassociateInfo.Unknown));
    }

    private async Task ReadFramesAsync(IHandleEventListener listener)
    {
        var room = new byte[RoomOctets];
        for (var filled = 0; ;)
        {
            var read = await stream.ReadAsync(room.AsMemory(filled)).ConfigureAwait(false);
            if (read == 0)
            {
                return;
            }

            filled += read;
            var taken = 0;
            var wanted = LengthOctets;
            while (filled - taken >= LengthOctets)
            {
                var length = BinaryPrimitives.ReadInt32LittleEndian(room.AsSpan(taken));
                if (length is < 0 or > FrameMax)
                {
                    throw new InvalidDataException($"A frame of {(uint)length} bytes exceeds the limit of {FrameMax}.");
                }

                wanted = LengthOctets + length;
                if (filled - taken < wanted)
                {
                    break;
                }

                // While closing, read and discard frames, so that a TCP reset does not cut off our last data.
                if (!_isParting)
                {
                    listener.Notify(new InboundPayload(
                        ByteString.CopyFrom(room, taken + LengthOctets, length)));
                }

                taken += wanted;
                wanted = LengthOctets;
            }

            filled -= taken;
            var next = wanted > room.Length ? new byte[Math.Max(wanted, room.Length * 2)] : room;
            room.AsSpan(taken, filled).CopyTo(next);
            room = next;
        }
    }

    private async Task SendAsync()
    {
        try
        {
            bool isLast;
            while (TakeWaiting(out isLast))
            {
                await stream.WriteAsync(_leaving.WrittenMemory).ConfigureAwait(false);
            }

            if (isLast)
            {
                await ((stream as SslStream)?.ShutdownAsync() ?? Task.CompletedTask).ConfigureAwait(false);
                socket.Shutdown(SocketShutdown.Send);
            }
        }
        catch (Exception failure) when (failure is IOException or SocketException or ObjectDisposedException)
        {
            Close();
        }
    }

    /// <summary>
    /// Swaps in the pending data. Returns false if there is none; the next writer then starts a send.
    /// </summary>
    /// <param name="isLast">True if the connection is closing and nothing more will be written.</param>
    private bool TakeWaiting(out bool isLast)
    {
        lock (_gate)
        {
            if (_waiting.WrittenCount == 0)
            {
                _isSending = isLast = _isParting;
                return false;
            }

            isLast = false;
            (_waiting, _leaving) = (_leaving, _waiting);
            if (_waiting.Capacity > KeptOctets)
            {
                _waiting = new();
            }

            _waiting.ResetWrittenCount();
            return true;
        }
    }

    /// <summary>Waits a limited time for the peer to close the connection, and then closes it.</summary>
    private async Task CloseLaterAsync()
    {
        await Task.WhenAny(Ended, Task.Delay(flushWait, around.Time)).ConfigureAwait(false);
        Close();
    }

    private void Close()
    {
        lock (_gate)
        {
            _isParting = true;
        }

        stream.Dispose();
        _ended.TrySetResult();
    }
}
