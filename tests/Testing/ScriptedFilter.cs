using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace MailCluster.Testing;

/// <summary>A milter on loopback that records the packets it receives and replies according to a script.</summary>
public sealed class ScriptedFilter : IAsyncDisposable
{
    private readonly Socket _listener;
    private readonly CancellationTokenSource _stop = new();
    private readonly Func<FilterSide, Task> _play;
    private readonly Task _accepting;

    /// <param name="play">The script. It runs once per connection, and the connection closes when it returns.</param>
    /// <param name="path">The path of a Unix socket, or null to listen on a free TCP port.</param>
    public ScriptedFilter(Func<FilterSide, Task> play, string? path = null)
    {
        _play = play;
        _listener = path is null
            ? new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp)
            : new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        _listener.Bind(path is null ? new IPEndPoint(IPAddress.Loopback, 0) : new UnixDomainSocketEndPoint(path));
        _listener.Listen();
        Address = path is null ? $"inet:{((IPEndPoint)_listener.LocalEndPoint!).Port}@127.0.0.1" : $"unix:{path}";
        _accepting = AcceptAsync();
    }

    /// <summary>
    /// Returns a script that replies "continue" to every command whose letter has no entry in the answers.
    /// </summary>
    /// <param name="version">The milter protocol version to negotiate.</param>
    public static Func<FilterSide, Task> Answering(
        IReadOnlyDictionary<char, string[]>? answers = null, uint version = 6, uint steps = 0) =>
        async side =>
        {
            while (await side.ReadAsync() is { } packet)
            {
                if (packet[0] == 'O')
                {
                    await side.SayAsync(Options(version, steps));
                }
                else if (!"DKQ".Contains(packet[0], StringComparison.Ordinal)
                    && !FilterSide.IsSilentAt(packet[0], steps))
                {
                    await side.SayAsync(answers?.GetValueOrDefault(packet[0]) ?? ["c"]);
                }
            }
        };

    /// <summary>
    /// Builds the filter's negotiation reply. The steps are those that the filter skips or does not reply to.
    /// </summary>
    public static string Options(uint version, uint steps) => "O" + Number(version) + Number(0x39) + Number(steps);

    private static string Number(uint number) =>
        $"\\x{number >> 24:X2}\\x{(number >> 16) & 255:X2}\\x{(number >> 8) & 255:X2}\\x{number & 255:X2}";

    public int Connections { get; private set; }

    /// <summary>The packets received on all connections, as <see cref="OctetText"/>.</summary>
    public ConcurrentQueue<string> Heard { get; } = new();

    /// <summary>The filter's address in the format of the configuration file.</summary>
    public string Address { get; }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        _listener.Dispose();
        await _accepting;
        _stop.Dispose();
    }

    private async Task AcceptAsync()
    {
        var connections = new List<Task>();
        try
        {
            while (true)
            {
                var socket = await _listener.AcceptAsync(_stop.Token);
                Connections++;
                connections.Add(ServeAsync(socket));
            }
        }
        catch (Exception e) when (e is OperationCanceledException or SocketException or ObjectDisposedException)
        {
            await Task.WhenAll(connections);
        }
    }

    private async Task ServeAsync(Socket socket)
    {
        using (socket)
        {
            try
            {
                await _play(new(socket, Heard, _stop.Token));
            }
            catch (Exception e) when (e is OperationCanceledException or SocketException)
            {
                // The client has disconnected, or the test is over.
            }
        }
    }
}

/// <summary>The filter's end of one connection.</summary>
public sealed class FilterSide(Socket socket, ConcurrentQueue<string> heard, CancellationToken stop)
{
    /// <summary>
    /// Returns the command letter and content of the next packet, or null if the client has disconnected.
    /// </summary>
    public async Task<string?> ReadAsync()
    {
        var length = new byte[4];
        if (!await FillAsync(length))
        {
            return null;
        }

        var packet = new byte[BinaryPrimitives.ReadInt32BigEndian(length)];
        if (!await FillAsync(packet))
        {
            return null;
        }

        var text = OctetText.Show(packet);
        heard.Enqueue(text);
        return text;
    }

    /// <summary>Sends the packets in a single write.</summary>
    public Task SayAsync(params string[] packets) => WriteAsync([.. packets.SelectMany(packet =>
    {
        var octets = OctetText.Parse(packet);
        var length = new byte[4];
        BinaryPrimitives.WriteInt32BigEndian(length, octets.Length);
        return (byte[])[.. length, .. octets];
    })]);

    public async Task WriteAsync(byte[] octets) => await socket.SendAsync(octets, stop);

    /// <summary>Reads packets until the client disconnects.</summary>
    public async Task ListenAsync()
    {
        while (await ReadAsync() is not null)
        {
        }
    }

    /// <summary>Whether the steps include the no-reply flag (SMFIP_NR_*) for the command.</summary>
    public static bool IsSilentAt(char command, uint steps) => (steps & command switch
    {
        'L' => 0x80u,
        'C' => 0x1000u,
        'H' => 0x2000u,
        'M' => 0x4000u,
        'R' => 0x8000u,
        'T' => 0x1_0000u,
        'N' => 0x4_0000u,
        'B' => 0x8_0000u,
        _ => 0,
    }) != 0;

    private async Task<bool> FillAsync(Memory<byte> octets)
    {
        while (!octets.IsEmpty)
        {
            var count = await socket.ReceiveAsync(octets, stop);
            if (count == 0)
            {
                return false;
            }

            octets = octets[count..];
        }

        return true;
    }
}
