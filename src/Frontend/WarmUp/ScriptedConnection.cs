using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace MailCluster.Frontend.WarmUp;

/// <summary>A connection of the warm-up, which sends lines and waits for the expected replies.</summary>
internal sealed class ScriptedConnection : IAsyncDisposable
{
    private readonly CancellationToken _stop;
    private Stream _stream;
    private StreamReader _reader;

    public ScriptedConnection(Socket socket, CancellationToken cancellationToken)
    {
        socket.NoDelay = true;
        _stop = cancellationToken;
        _stream = new NetworkStream(socket, ownsSocket: true);
        _reader = NewReader();
    }

    public static async Task<ScriptedConnection> OpenAsync(IPEndPoint server, CancellationToken cancellationToken)
    {
        var socket = new Socket(server.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            await socket.ConnectAsync(server, cancellationToken);
            return new(socket, cancellationToken);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Accepts the self-signed certificate. Reading the system's roots would take much of the time.</summary>
    public async Task StartTlsAsync()
    {
        var tls = new SslStream(_stream);
        _stream = tls;
        var options = new SslClientAuthenticationOptions
        {
            TargetHost = $"mx.{ScratchNode.Domain}",
            CertificateChainPolicy = new()
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                RevocationMode = X509RevocationMode.NoCheck,
                DisableCertificateDownloads = true,
            },
            RemoteCertificateValidationCallback = static (_, certificate, _, _) => certificate is not null,
        };
        await tls.AuthenticateAsClientAsync(options, _stop);
        _reader.Dispose();
        _reader = NewReader();
    }

    public ValueTask SendAsync(string line) => _stream.WriteAsync(Encoding.Latin1.GetBytes(line + "\r\n"), _stop);

    public async Task<string> ReadLineAsync() =>
        await _reader.ReadLineAsync(_stop) ?? throw new IOException("The other side has closed the connection.");

    /// <summary>Reads up to the line that begins with <paramref name="last"/>, and returns that line.</summary>
    public async Task<string> ReadUntilAsync(string last)
    {
        while (true)
        {
            var line = await ReadLineAsync();
            if (line.StartsWith(last, StringComparison.Ordinal))
            {
                return line;
            }
        }
    }

    /// <summary>Sends an SMTP command, and requires this reply code.</summary>
    public async Task SmtpAsync(string command, string code)
    {
        await SendAsync(command);
        string line;
        do
        {
            line = await ReadLineAsync();
        }
        while (line is [_, _, _, '-', ..]);

        Require(line, code);
    }

    public async Task ImapAsync(string command)
    {
        await SendAsync($"a {command}");
        Require(await ReadUntilAsync("a "), "a OK");
    }

    public async Task Pop3Async(string command, bool isMultiline = false)
    {
        await SendAsync(command);
        Require(await ReadLineAsync(), "+OK");
        if (isMultiline)
        {
            await ReadUntilAsync(".");
        }
    }

    public ValueTask DisposeAsync()
    {
        _reader.Dispose();
        return _stream.DisposeAsync();
    }

    private static void Require(string line, string start)
    {
        if (!line.StartsWith(start, StringComparison.Ordinal))
        {
            throw new IOException($"The reply \"{line}\" does not begin with \"{start}\".");
        }
    }

    private StreamReader NewReader() =>
        new(_stream, Encoding.Latin1, detectEncodingFromByteOrderMarks: false, leaveOpen: true);
}
