using System.Net;
using System.Net.Sockets;

namespace MailCluster.Integration.Support;

/// <summary>
/// A TCP load balancer that passes each connection to the first node that accepts it. Unlike HAProxy it can stop the
/// traffic at a chosen point, so that a node dies in the middle of a client's work however fast the client is.
/// </summary>
internal sealed class Balancer : IDisposable
{
    /// <summary>A read of this size must be part of a message, because commands and replies are shorter.</summary>
    private const int MessageOctetsMin = 1000;

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private volatile IPEndPoint[] _nodes;
    private long _octetsLeft = long.MaxValue;
    private volatile Socket? _stalled;

    public Balancer(IEnumerable<IPEndPoint> nodes)
    {
        _nodes = [.. nodes];
        _listener.Start();
        _ = Task.Run(AcceptAsync);
    }

    public IPEndPoint Endpoint => (IPEndPoint)_listener.LocalEndpoint;

    public bool HasStalled => _stalled is not null;

    /// <summary>
    /// Stalls one connection in the middle of a message after this many more bytes, counting both directions. The
    /// connection passes no more data, but stays open until the node or the client closes it.
    /// </summary>
    public void StallAfter(int octets) => Interlocked.Exchange(ref _octetsLeft, octets);

    /// <summary>Passes no new connections to the node, as after a failed health check.</summary>
    public void Remove(IPEndPoint node) => _nodes = [.. _nodes.Except([node])];

    public void Dispose() => _listener.Dispose();

    private async Task AcceptAsync()
    {
        try
        {
            while (true)
            {
                _ = ServeAsync(await _listener.AcceptSocketAsync());
            }
        }
        catch (Exception closed) when (closed is SocketException or InvalidOperationException)
        {
            // The balancer is disposed.
        }
    }

    private async Task ServeAsync(Socket accepted)
    {
        using Socket client = accepted;
        client.NoDelay = true;
        foreach (IPEndPoint endpoint in _nodes)
        {
            using Socket node = new(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            try
            {
                await node.ConnectAsync(endpoint);
            }
            catch (SocketException)
            {
                continue;
            }

            await Task.WhenAll(PassAsync(client, node), PassAsync(node, client));
            return;
        }
    }

    private async Task PassAsync(Socket from, Socket to)
    {
        byte[] buffer = new byte[4096];
        try
        {
            while (await from.ReceiveAsync(buffer.AsMemory()) is > 0 and int count)
            {
                if (Interlocked.Add(ref _octetsLeft, -count) < 0 && count >= MessageOctetsMin)
                {
                    _stalled ??= from;
                }

                if (_stalled != from && _stalled != to)
                {
                    await to.SendAsync(buffer.AsMemory(0, count));
                }
            }

            to.Shutdown(SocketShutdown.Send);
        }
        catch (Exception broken) when (broken is SocketException or ObjectDisposedException)
        {
            // One side has closed. Close both, so that the other side notices.
            from.Dispose();
            to.Dispose();
        }
    }
}
