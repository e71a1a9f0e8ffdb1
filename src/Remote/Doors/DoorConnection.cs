using System.Buffers;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace MailCluster.Remote.Doors;

/// <summary>A connection to an old server. It reads lines up to the login, and bytes afterwards.</summary>
internal sealed class DoorConnection : IDisposable
{
    /// <summary>The limit of a line before the login. A list of capabilities has about a tenth of it.</summary>
    private const int LineBytesMax = 8192;

    /// <summary>Firewalls forget a silent connection, and an idle IMAP session is silent for minutes.</summary>
    private const int KeepAliveSeconds = 120;

    private readonly Socket _socket;
    private Stream _stream;

    /// <summary>What was received after the last line that was read.</summary>
    private ReadOnlyMemory<byte> _unread;

    private DoorConnection(Socket socket)
    {
        _socket = socket;
        _stream = new NetworkStream(socket, ownsSocket: true);
    }

    public static async Task<DoorConnection> OpenAsync(IPEndPoint server, CancellationToken cancellationToken)
    {
        var socket = new Socket(server.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, optionValue: true);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, KeepAliveSeconds);
            await socket.ConnectAsync(server, cancellationToken);
            return new(socket);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Returns the server's certificate. For a resumed session, that is the one which began it.</summary>
    public async Task<X509Certificate?> StartTlsAsync(
        SslClientAuthenticationOptions options, CancellationToken cancellationToken)
    {
        if (!_unread.IsEmpty)
        {
            // Anybody on the way may have added it (RFC 9051 §6.2.1).
            throw new IOException("The server sent data between its reply to STARTTLS and the handshake.");
        }

        var tls = new SslStream(_stream, leaveInnerStreamOpen: false);
        _stream = tls;
        await tls.AuthenticateAsClientAsync(options, cancellationToken);
        return tls.RemoteCertificate;
    }

    /// <summary>Returns the next line without its end.</summary>
    public async ValueTask<string> ReadLineAsync(CancellationToken cancellationToken)
    {
        int end;
        while ((end = _unread.Span.IndexOf((byte)'\n')) < 0)
        {
            await ReadMoreAsync(cancellationToken);
        }

        var line = Encoding.UTF8.GetString(_unread.Span[..end].TrimEnd((byte)'\r'));
        _unread = end + 1 < _unread.Length ? _unread[(end + 1)..] : default;
        return line;
    }

    /// <summary>Waits for data, or for the end of the connection, without holding a buffer.</summary>
    public ValueTask<int> WaitForDataAsync() => _unread.IsEmpty ? _stream.ReadAsync(Memory<byte>.Empty) : default;

    /// <returns>0 when the server has closed the connection.</returns>
    public ValueTask<int> ReadAsync(Memory<byte> buffer)
    {
        if (_unread.IsEmpty)
        {
            return _stream.ReadAsync(buffer);
        }

        var count = Math.Min(buffer.Length, _unread.Length);
        _unread[..count].CopyTo(buffer);
        _unread = count < _unread.Length ? _unread[count..] : default;
        return new(count);
    }

    public ValueTask WriteAsync(ReadOnlyMemory<byte> data, CancellationToken cancellationToken) =>
        _stream.WriteAsync(data, cancellationToken);

    /// <summary>Tells the server that no more commands follow. Its replies can still be read.</summary>
    public async Task EndOutputAsync()
    {
        if (_stream is SslStream tls)
        {
            await tls.ShutdownAsync();
        }

        _socket.Shutdown(SocketShutdown.Send);
    }

    /// <summary>Makes pending reads and writes fail. It is safe on any thread.</summary>
    public void Abort() => _socket.Dispose();

    public void Dispose() => _stream.Dispose();

    private async ValueTask ReadMoreAsync(CancellationToken cancellationToken)
    {
        if (_unread.Length >= LineBytesMax)
        {
            throw new IOException("The server sent a line that is too long.");
        }

        var buffer = ArrayPool<byte>.Shared.Rent(LineBytesMax);
        try
        {
            var count = await _stream.ReadAsync(buffer.AsMemory(0, LineBytesMax), cancellationToken);
            if (count == 0)
            {
                throw new IOException("The server closed the connection.");
            }

            _unread = (byte[])[.. _unread.Span, .. buffer.AsSpan(0, count)];
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }
}
