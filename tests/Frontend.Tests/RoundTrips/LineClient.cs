using System.Net.Sockets;
using System.Text;
using Xunit;

namespace MailCluster.Frontend.Tests.RoundTrips;

/// <summary>Sends exactly the given commands to a listener, where a mail library would add its own.</summary>
internal sealed class LineClient : IDisposable
{
    private readonly TcpClient _socket = new(TestClient.EndPoint) { NoDelay = true };
    private readonly StreamReader _reader;

    public LineClient(RunningNode node, string binding)
    {
        _socket.Connect(node.Node.Listeners.First(listener => listener.Binding == binding).Endpoint);
        _reader = new(_socket.GetStream(), Encoding.UTF8);
    }

    /// <summary>Returns the lines up to the first one that starts with <paramref name="last"/>.</summary>
    public async Task<string> AskAsync(string command, string last)
    {
        await _socket.GetStream().WriteAsync(Encoding.UTF8.GetBytes(command + "\r\n"));
        return await ReadAsync(last);
    }

    public async Task<string> ReadAsync(string last)
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        var text = new StringBuilder();
        while (await _reader.ReadLineAsync(deadline.Token) is { } line)
        {
            text.Append(line).Append("\r\n");
            if (line.StartsWith(last, StringComparison.Ordinal))
            {
                return text.ToString();
            }

            Assert.False(line is ['4' or '5', _, _, ' ', ..] or ['-', 'E', ..] or ['a', ' ', ..], line);
        }

        throw new IOException($"The connection ended after: {text}");
    }

    public Task<string> ImapAsync(string command) => AskAsync($"a {command}", "a OK");

    public void Dispose()
    {
        _reader.Dispose();
        _socket.Dispose();
    }
}
