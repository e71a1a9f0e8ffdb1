using System.Buffers;
using System.Buffers.Binary;
using System.Net.Sockets;

namespace MailCluster.Remote.Milter;

/// <summary>
/// Sends and receives milter packets: a four-byte length, a command letter and the content. Output is buffered until a
/// reply is needed or the buffer is full.
/// </summary>
internal sealed class MilterChannel(Socket socket) : IDisposable
{
    /// <summary>
    /// The largest packet, without its length field: one letter plus libmilter's MILTER_MAX_DATA_SIZE.
    /// </summary>
    private const int AnswerOctetsMax = 1 + 65_535;

    private const int LengthOctets = 4;
    private const int UnsentOctetsMax = 64 * 1024;

    private readonly ArrayBufferWriter<byte> _output = new(1024);
    private byte[] _input = new byte[1024];
    private int _from;
    private int _to;

    /// <summary>The milter has sent unsolicited data since the last reply.</summary>
    public bool HasUnasked => _to > _from || socket.Available > 0;

    /// <summary>The connection is open and has no unread input.</summary>
    public bool IsQuiet => _to == _from && !socket.Poll(TimeSpan.Zero, SelectMode.SelectRead);

    /// <summary>The milter has replied since the connection was opened or taken from the pool.</summary>
    public bool HasAnswered { get; set; }

    public void Write(MilterCommand command, ReadOnlySpan<byte> content)
    {
        var packet = _output.GetSpan(LengthOctets + 1 + content.Length);
        BinaryPrimitives.WriteInt32BigEndian(packet, 1 + content.Length);
        packet[LengthOctets] = (byte)command;
        content.CopyTo(packet[(LengthOctets + 1)..]);
        _output.Advance(LengthOctets + 1 + content.Length);
    }

    public ValueTask SendWhenMuchAsync(CancellationToken cancellationToken) =>
        _output.WrittenCount < UnsentOctetsMax ? ValueTask.CompletedTask : SendAsync(cancellationToken);

    public async ValueTask SendAsync(CancellationToken cancellationToken)
    {
        for (var rest = _output.WrittenMemory; !rest.IsEmpty;)
        {
            rest = rest[await socket.SendAsync(rest, cancellationToken).ConfigureAwait(false)..];
        }

        _output.ResetWrittenCount();
    }

    /// <summary>Reads the milter's next packet. The content is valid until the next call.</summary>
    public async ValueTask<(MilterAnswer Answer, ReadOnlyMemory<byte> Content)> ReadAsync(
        CancellationToken cancellationToken)
    {
        var length = 0;
        while (true)
        {
            var there = _input.AsSpan(_from, _to - _from);
            if (length == 0 && there.Length >= LengthOctets)
            {
                var announced = BinaryPrimitives.ReadUInt32BigEndian(there);
                if (announced is 0 or > AnswerOctetsMax)
                {
                    throw new MilterFaultException(MilterFault.Protocol, $"invalid packet length {announced}");
                }

                length = (int)announced;
            }

            if (length > 0 && there.Length >= LengthOctets + length)
            {
                var packet = _input.AsMemory(_from + LengthOctets, length);
                _from += LengthOctets + length;
                HasAnswered = true;
                return ((MilterAnswer)packet.Span[0], packet[1..]);
            }

            MakeRoom(LengthOctets + length);
            var count = await socket.ReceiveAsync(_input.AsMemory(_to), cancellationToken).ConfigureAwait(false);
            if (count == 0)
            {
                throw new MilterFaultException(MilterFault.Away, "the connection was closed");
            }

            _to += count;
        }
    }

    public void Dispose() => socket.Dispose();

    private void MakeRoom(int packetOctets)
    {
        var there = _input.AsSpan(_from, _to - _from);
        var room = packetOctets > _input.Length ? new byte[packetOctets] : _input;
        there.CopyTo(room);
        (_input, _from, _to) = (room, 0, there.Length);
    }
}
