using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Threading.Channels;

namespace MailCluster.Frontend.WarmUp;

/// <summary>Receives the outbound mail of the <see cref="ScratchNode"/>, one connection at a time.</summary>
internal sealed class ScratchRemoteServer : IAsyncDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly Channel<string> _messages = Channel.CreateBounded<string>(1);
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _serving;

    public ScratchRemoteServer()
    {
        _listener.Start();
        _serving = ServeAsync();
    }

    public int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    /// <summary>Returns the next message as it followed DATA, without the line that ends it.</summary>
    public ValueTask<string> ReceiveAsync(CancellationToken cancellationToken) =>
        _messages.Reader.ReadAsync(cancellationToken);

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _serving.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _listener.Dispose();
        _stop.Dispose();
    }

    private async Task ServeAsync()
    {
        while (true)
        {
            var socket = await _listener.AcceptSocketAsync(_stop.Token);
            await using var client = new ScriptedConnection(socket, _stop.Token);

            // The node ends a connection that it does not need any more, and may open another.
            await AnswerAsync(client).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task AnswerAsync(ScriptedConnection client)
    {
        await client.SendAsync($"220 {ScratchNode.RemoteDomain}");
        while (await client.ReadLineAsync() is not "QUIT" and var command)
        {
            if (command.StartsWith("EHLO ", StringComparison.Ordinal))
            {
                await client.SendAsync($"250-{ScratchNode.RemoteDomain}\r\n250-PIPELINING\r\n250 8BITMIME");
                continue;
            }

            if (command == "DATA")
            {
                await client.SendAsync("354 Continue");
                await _messages.Writer.WriteAsync(await ReadMessageAsync(client), _stop.Token);
            }

            await client.SendAsync("250 OK");
        }

        await client.SendAsync("221 Bye");
    }

    private static async Task<string> ReadMessageAsync(ScriptedConnection client)
    {
        var message = new StringBuilder();
        while (await client.ReadLineAsync() is not "." and var line)
        {
            message.Append(line).Append("\r\n");
        }

        return message.ToString();
    }
}
