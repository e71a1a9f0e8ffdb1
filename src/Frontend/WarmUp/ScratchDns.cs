using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace MailCluster.Frontend.WarmUp;

/// <summary>
/// The resolver of the <see cref="ScratchNode"/>, so that no query leaves the process. It knows some TXT records and
/// the address of the remote server. The format is that of RFC 1035 §4.1.
/// </summary>
internal sealed class ScratchDns : IAsyncDisposable
{
    private const int HeaderBytes = 12;
    private const int TypeAndClassBytes = 4;
    private const int StringBytesMax = 255;
    private const byte AddressType = 1;
    private const byte ExchangerType = 15;
    private const byte TextType = 16;

    private readonly UdpClient _socket = new(new IPEndPoint(IPAddress.Loopback, 0));
    private readonly ConcurrentDictionary<(string Name, int Type), byte[]> _records = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _serving;

    public ScratchDns()
    {
        _records[(ScratchNode.RemoteDomain, ExchangerType)] = [0, 10, .. QuestionName];
        _records[(ScratchNode.RemoteDomain, AddressType)] = IPAddress.Loopback.GetAddressBytes();
        _serving = ServeAsync();
    }

    public IPEndPoint Endpoint => (IPEndPoint)_socket.Client.LocalEndPoint!;

    /// <summary>A pointer to the name in the question (RFC 1035 §4.1.4).</summary>
    private static ReadOnlySpan<byte> QuestionName => [0xC0, HeaderBytes];

    public void AddText(string name, string text)
    {
        List<byte> data = [];
        foreach (var part in Encoding.ASCII.GetBytes(text).Chunk(StringBytesMax))
        {
            data.Add((byte)part.Length);
            data.AddRange(part);
        }

        _records[(name, TextType)] = [.. data];
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _serving.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _socket.Dispose();
        _stop.Dispose();
    }

    private async Task ServeAsync()
    {
        while (true)
        {
            var query = await _socket.ReceiveAsync(_stop.Token);
            if (Answer(query.Buffer) is { } answer)
            {
                await _socket.SendAsync(answer, query.RemoteEndPoint, _stop.Token);
            }
        }
    }

    /// <returns>Null if the packet has no complete question.</returns>
    private byte[]? Answer(byte[] query)
    {
        List<string> labels = [];
        var at = HeaderBytes;
        while (at < query.Length && query[at] > 0 && at + query[at] < query.Length)
        {
            labels.Add(Encoding.ASCII.GetString(query, at + 1, query[at]));
            at += 1 + query[at];
        }

        var end = at + 1 + TypeAndClassBytes;
        if (end > query.Length)
        {
            return null;
        }

        var type = BinaryPrimitives.ReadUInt16BigEndian(query.AsSpan(at + 1));
        var isFound = _records.TryGetValue((string.Join('.', labels), type), out var data);

        // The query's id, the flags of a recursive answer, and the counts of the four sections.
        byte[] header = [query[0], query[1], 0x81, 0x80, 0, 1, 0, isFound ? (byte)1 : (byte)0, 0, 0, 0, 0];
        var question = query.AsSpan(HeaderBytes..end);
        if (data is null)
        {
            return [.. header, .. question];
        }

        byte[] lifetime = [0, 0, 0, 1];
        byte[] length = [(byte)(data.Length >> 8), (byte)data.Length];
        byte[] record = [.. QuestionName, .. question[^TypeAndClassBytes..], .. lifetime, .. length, .. data];
        return [.. header, .. question, .. record];
    }
}
