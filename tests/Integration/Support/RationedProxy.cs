using System.Net;
using System.Net.Sockets;

namespace MailCluster.Integration.Support;

/// <summary>Relays connections to a server, and holds its answers back after a number of bytes.</summary>
internal sealed class RationedProxy : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly IPEndPoint _server;
    private long _bytesLeft;

    /// <param name="bytes">The bytes that all connections together get before <see cref="Release"/>.</param>
    public RationedProxy(IPEndPoint server, long bytes)
    {
        _server = server;
        _bytesLeft = bytes;
        _listener.Start();
        _ = AcceptAsync();
    }

    public int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    public bool IsExhausted => Interlocked.Read(ref _bytesLeft) < 0;

    public void Release() => _released.TrySetResult();

    public void Dispose()
    {
        Release();
        _listener.Dispose();
    }

    private async Task AcceptAsync()
    {
        try
        {
            while (true)
            {
                _ = RelayAsync(await _listener.AcceptTcpClientAsync());
            }
        }
        catch (Exception failure) when (failure is SocketException or InvalidOperationException)
        {
            // The proxy has been disposed.
        }
    }

    private async Task RelayAsync(TcpClient accepted)
    {
        using TcpClient client = accepted;
        using TcpClient server = new() { NoDelay = true };
        client.NoDelay = true;
        await server.ConnectAsync(_server);
        await Task.WhenAny(
            client.GetStream().CopyToAsync(server.GetStream()), AnswerAsync(server.GetStream(), client.GetStream()));
    }

    private async Task AnswerAsync(Stream server, Stream client)
    {
        byte[] buffer = new byte[16 * 1024];
        while (await server.ReadAsync(buffer) is > 0 and int length)
        {
            if (Interlocked.Add(ref _bytesLeft, -length) < 0)
            {
                await _released.Task;
            }

            await client.WriteAsync(buffer.AsMemory(0, length));
        }
    }
}
