using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace MailCluster.Remote.Tests.Smtp;

/// <summary>
/// A fake SMTP server on a free local port. The test scripts each connection at the byte level, so it can misbehave in
/// any way.
/// </summary>
internal sealed class ScriptedHost : IAsyncDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _end = new();
    private readonly ConcurrentBag<Task> _connections = [];
    private readonly Func<Peer, Task> _script;
    private readonly Task _accepting;
    private int _count;

    public ScriptedHost(Func<Peer, Task> script)
    {
        _script = script;
        _listener.Start();
        _accepting = AcceptAsync();
    }

    public int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    /// <summary>The number of connections accepted so far.</summary>
    public int Connections => Volatile.Read(ref _count);

    /// <summary>All lines that clients sent, in order and without line endings.</summary>
    public ConcurrentQueue<string> Lines { get; } = [];

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        _listener.Stop();
        await _accepting;
        await Task.WhenAll(_connections);
        _end.Dispose();
    }

    private async Task AcceptAsync()
    {
        try
        {
            while (true)
            {
                var client = await _listener.AcceptTcpClientAsync(_end.Token);
                _connections.Add(ServeAsync(client, Interlocked.Increment(ref _count)));
            }
        }
        catch (Exception e) when (e is OperationCanceledException or SocketException or InvalidOperationException)
        {
            // The test is over.
        }
    }

    private async Task ServeAsync(TcpClient client, int number)
    {
        using (client)
        {
            try
            {
                await _script(new Peer(this, client.GetStream(), number, _end.Token));
            }
            catch (Exception e) when (e is IOException or OperationCanceledException or EndOfStreamException
                or System.Security.Authentication.AuthenticationException)
            {
                // The client has disconnected, or the test is over.
            }
        }
    }

    internal sealed class Peer(ScriptedHost host, Stream stream, int number, CancellationToken end)
    {
        private Stream _stream = stream;

        /// <summary>The number of this connection, starting at 1.</summary>
        public int Number => number;

        public async Task SayAsync(string text) => await _stream.WriteAsync(Encoding.Latin1.GetBytes(text), end);

        /// <summary>Reads a line without its CRLF. Throws if the client has disconnected.</summary>
        public async Task<string> HearAsync()
        {
            var line = new List<byte>();
            var octet = new byte[1];
            while (line is not [.., (byte)'\r', (byte)'\n'])
            {
                await _stream.ReadExactlyAsync(octet, end);
                line.Add(octet[0]);
            }

            var text = Encoding.UTF8.GetString([.. line[..^2]]);
            host.Lines.Enqueue(text);
            return text;
        }

        public async Task<byte[]> HearAsync(int octets)
        {
            var all = new byte[octets];
            await _stream.ReadExactlyAsync(all, end);
            return all;
        }

        /// <summary>Reads one line and answers it.</summary>
        public async Task<string> AnswerAsync(string reply)
        {
            var line = await HearAsync();
            await SayAsync(reply);
            return line;
        }

        /// <summary>Reads lines up to the final dot.</summary>
        public async Task<List<string>> HearMessageAsync()
        {
            List<string> lines = [];
            while (await HearAsync() is var line && line != ".")
            {
                lines.Add(line);
            }

            return lines;
        }

        public async Task GreetAsync(string extensions = "")
        {
            await SayAsync("220 mx.example.test ESMTP\r\n");
            await HelloAsync(extensions);
        }

        /// <param name="extensions">The EHLO keywords, separated by spaces.</param>
        public async Task HelloAsync(string extensions = "")
        {
            var lines = extensions.Split(' ', StringSplitOptions.RemoveEmptyEntries)
                .Select(static keyword => keyword.Replace('_', ' ')).Prepend("mx.example.test").ToArray();
            await HearAsync();
            await SayAsync(string.Concat(lines.Select(
                (line, index) => $"250{(index == lines.Length - 1 ? ' ' : '-')}{line}\r\n")));
        }

        /// <summary>Accepts messages until the client disconnects.</summary>
        public async Task TakeAllAsync()
        {
            while (true)
            {
                var line = await HearAsync();
                if (line == "DATA")
                {
                    await SayAsync("354 go\r\n");
                    await HearMessageAsync();
                }

                await SayAsync(line == "QUIT" ? "221 2.0.0 bye\r\n" : "250 2.0.0 ok\r\n");
            }
        }

        /// <summary>Stays silent until the client disconnects or the test is over.</summary>
        public async Task StayAsync()
        {
            var octets = new byte[4096];
            while (await _stream.ReadAsync(octets, end) > 0)
            {
            }
        }

        public async Task SecureAsync(X509Certificate2 certificate, X509Certificate2Collection? others = null)
        {
            var tls = new SslStream(_stream);
            _stream = tls;
            await tls.AuthenticateAsServerAsync(
                new SslServerAuthenticationOptions
                {
                    ServerCertificateContext = SslStreamCertificateContext.Create(certificate, others, offline: true),
                },
                end);
        }
    }
}
