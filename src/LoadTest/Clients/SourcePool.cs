using System.Buffers.Binary;
using System.Net;
using MailCluster.LoadTest.Loops;
using MailCluster.LoadTest.Scenarios;

namespace MailCluster.LoadTest.Clients;

/// <summary>Assigns client addresses round-robin. PROXY v2 headers can simulate many more addresses.</summary>
internal sealed class SourcePool
{
    /// <summary>The size of a PROXY v2 header for TCP over IPv4, in bytes.</summary>
    private const int HeaderSize = 28;

    private readonly SocketAddress?[] _sources;
    private readonly uint _proxiedFirst;
    private readonly int _proxied;
    private int _next;
    private uint _nextProxied;

    /// <param name="skipped">How many addresses at the start of the range belong to another pool.</param>
    public SourcePool(SourcePlan plan, int skipped = 0)
    {
        _sources = plan.Addresses == 0 ? [null] : new SocketAddress?[plan.Addresses];
        for (var index = 0; index < plan.Addresses; index++)
        {
            var address = new IPAddress(Octets(Number(plan.First) + (uint)(skipped + index)));
            _sources[index] = new IPEndPoint(address, 0).Serialize();
        }

        _proxied = plan.Proxied;
        _proxiedFirst = Number(plan.ProxiedFirst);
    }

    /// <summary>The targets to try when a connection fails, or null if the scenario has no failover.</summary>
    public TargetSet? Failover { get; init; }

    public int Count => _sources.Length;

    /// <summary>Returns the next address, round-robin.</summary>
    public SocketAddress? Next()
    {
        _next = _next + 1 == _sources.Length ? 0 : _next + 1;
        return _sources[_next];
    }

    /// <summary>Connects from the next address, and sends a PROXY header if the plan asks for one.</summary>
    public async ValueTask<bool> ConnectAsync(Connection connection, SocketAddress target)
    {
        if (!await connection.ConnectAsync(target, Next()) && !await FailOverAsync(connection, target))
        {
            return false;
        }

        if (_proxied > 0)
        {
            WriteHeader(connection.Room(HeaderSize));
            connection.Advance(HeaderSize);
            await connection.FlushAsync();
        }

        return true;
    }

    private async ValueTask<bool> FailOverAsync(Connection connection, SocketAddress failed)
    {
        foreach (var other in Failover?.AlternativesTo(failed) ?? [])
        {
            if (connection.TryReset() && await connection.ConnectAsync(other, Next()))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Writes a PROXY v2 header for TCP over IPv4 with the next simulated client address.</summary>
    private void WriteHeader(Span<byte> header)
    {
        ReadOnlySpan<byte> start =
            [0x0D, 0x0A, 0x0D, 0x0A, 0, 0x0D, 0x0A, 0x51, 0x55, 0x49, 0x54, 0x0A, 0x21, 0x11, 0, 12];
        start.CopyTo(header);
        BinaryPrimitives.WriteUInt32BigEndian(header[16..], _proxiedFirst + _nextProxied);
        BinaryPrimitives.WriteUInt32BigEndian(header[20..], 0x7F000001);
        BinaryPrimitives.WriteUInt16BigEndian(header[24..], (ushort)(1024 + (_nextProxied % 60000)));
        BinaryPrimitives.WriteUInt16BigEndian(header[26..], 25);
        _nextProxied = _nextProxied + 1 == _proxied ? 0 : _nextProxied + 1;
    }

    private static uint Number(IPAddress address) => BinaryPrimitives.ReadUInt32BigEndian(address.GetAddressBytes());

    private static byte[] Octets(uint number)
    {
        var octets = new byte[4];
        BinaryPrimitives.WriteUInt32BigEndian(octets, number);
        return octets;
    }
}
