using System.Globalization;

namespace MailCluster.Conformance;

/// <summary>A POP3 session with the server under test.</summary>
internal sealed class Pop3Peer(LineClient client, Reply greeting) : IAsyncDisposable
{
    /// <summary>The maximum number of lines that are read from one multi-line response.</summary>
    private const int LinesMax = 100_000;

    public LineClient Client => client;

    public Reply Greeting => greeting;

    public async Task<Reply> AskAsync(string command)
    {
        await client.SendAsync(command + "\r\n");
        return await client.ReadSingleAsync();
    }

    /// <summary>
    /// Sends a command and returns its status line. After +OK it also returns the lines up to the final dot, still
    /// dot-stuffed (RFC 1939 §3).
    /// </summary>
    public async Task<(Reply Reply, IReadOnlyList<string> Lines)> AskLinesAsync(string command)
    {
        var first = await AskAsync(command);
        List<string> lines = [];
        while (first.IsOk && lines.Count < LinesMax)
        {
            var next = await client.ReadSingleAsync();
            if (next.Lines.Count == 0)
            {
                throw new ProbeStoppedException(Finding.Fail($"{command}: {next} before the final dot"));
            }

            if (next.First == ".")
            {
                break;
            }

            lines.Add(next.First);
        }

        return (first, lines);
    }

    /// <summary>Runs STLS (RFC 2595 §4).</summary>
    public async Task SecureAsync()
    {
        var reply = await AskAsync("STLS");
        if (!reply.IsOk)
        {
            throw Visit.Missing("STLS is refused; --pop3-tls none sends passwords in the clear");
        }

        await client.UpgradeAsync();
    }

    /// <summary>Returns the number and unique-id of each message.</summary>
    /// <exception cref="ProbeStoppedException">There are fewer messages than required.</exception>
    public async Task<IReadOnlyList<(int Number, string Uid)>> UidsAsync(int atLeast)
    {
        var (reply, lines) = await AskLinesAsync("UIDL");
        List<(int, string)> uids = [];
        foreach (var line in lines)
        {
            var words = line.Split(' ', 2);
            if (words is [var number, { Length: > 0 } uid]
                && int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var value))
            {
                uids.Add((value, uid));
            }
        }

        return uids.Count >= atLeast
            ? uids
            : throw new ProbeStoppedException(Finding.Fail($"UIDL: {reply}, {uids.Count} of {atLeast} or more"));
    }

    public ValueTask DisposeAsync() => client.DisposeAsync();
}
