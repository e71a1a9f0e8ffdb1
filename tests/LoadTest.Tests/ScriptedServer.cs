using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace MailCluster.LoadTest.Tests;

/// <summary>A server on loopback that answers each line with the result of a function, and records the lines.</summary>
internal sealed class ScriptedServer : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly ConcurrentQueue<Socket> _sockets = new();
    private readonly string? _greeting;
    private readonly Func<string, string?> _answer;

    public ScriptedServer(string? greeting, Func<string, string?> answer)
    {
        (_greeting, _answer) = (greeting, answer);
        _listener.Start();
        Endpoint = (IPEndPoint)_listener.LocalEndpoint;
        _ = AcceptAsync();
    }

    public IPEndPoint Endpoint { get; }

    public ConcurrentQueue<string> Lines { get; } = new();

    public int CountOf(string text) => Lines.Count(line => line.Contains(text, StringComparison.Ordinal));

    /// <summary>Closes the port, and then each connection after sending it the given text.</summary>
    public void Stop(string farewell)
    {
        _listener.Stop();
        while (_sockets.TryDequeue(out var socket))
        {
            socket.Send(Encoding.ASCII.GetBytes(farewell), SocketFlags.None, out _);
            socket.Dispose();
        }
    }

    public void Dispose()
    {
        Stop("");
        _listener.Dispose();
    }

    private static byte[] LineOf(string? text) => text is null ? [] : Encoding.ASCII.GetBytes($"{text}\r\n");

    private async Task AcceptAsync()
    {
        try
        {
            while (true)
            {
                var socket = await _listener.AcceptSocketAsync();
                _sockets.Enqueue(socket);
                _ = ServeAsync(socket);
            }
        }
        catch (Exception exception) when (exception is SocketException or InvalidOperationException)
        {
            // The server was stopped.
        }
    }

    private async Task ServeAsync(Socket socket)
    {
        try
        {
            await using var stream = new NetworkStream(socket);
            using var reader = new StreamReader(stream);
            await stream.WriteAsync(LineOf(_greeting));
            while (await reader.ReadLineAsync() is { } line)
            {
                Lines.Enqueue(line);
                await stream.WriteAsync(LineOf(_answer(line)));
            }
        }
        catch (Exception exception) when (exception is IOException or ObjectDisposedException)
        {
            // One side has closed the connection.
        }
    }
}
