namespace MailCluster.Conformance;

/// <summary>The responses to one IMAP command.</summary>
/// <param name="Status">OK, NO or BAD; "+" for a continuation request; empty if there was no response.</param>
/// <param name="Text">The line that contains the status, without its tag.</param>
/// <param name="Before">The preceding lines, including literals.</param>
internal sealed record ImapAnswer(string Status, string Text, IReadOnlyList<string> Before)
{
    private const int ShownMax = 60;

    public bool IsOk => Status == "OK";

    /// <summary>Returns true if a preceding line contains the text, ignoring case.</summary>
    public bool HasLineWith(string text) => Before.Any(line => line.Contains(text, StringComparison.OrdinalIgnoreCase));

    public override string ToString() => Text.Length <= ShownMax ? Text : Text[..(ShownMax - 3)] + "...";
}

/// <summary>An IMAP session with the server under test.</summary>
internal sealed class ImapPeer(LineClient client, Reply greeting) : IAsyncDisposable
{
    /// <summary>The maximum number of lines that are read before a tagged response.</summary>
    private const int LinesMax = 100_000;

    private int _commands;

    public LineClient Client => client;

    public Reply Greeting => greeting;

    public async Task<ImapAnswer> AskAsync(string command)
    {
        await client.SendAsync($"c{++_commands} {command}\r\n");
        return await ReadAsync();
    }

    /// <summary>Sends a line in answer to a continuation request.</summary>
    public async Task<ImapAnswer> GoOnAsync(string text)
    {
        await client.SendAsync(text + "\r\n");
        return await ReadAsync();
    }

    /// <summary>Reads up to the last command's tagged response, or to a continuation request.</summary>
    public async Task<ImapAnswer> ReadAsync()
    {
        List<string> before = [];
        while (before.Count < LinesMax)
        {
            var next = await client.ReadSingleAsync();
            if (next.Lines.Count == 0)
            {
                return new("", $"{next}", before);
            }

            if (next.First.StartsWith('+'))
            {
                return new("+", next.First, before);
            }

            if (next.First.StartsWith($"c{_commands} ", StringComparison.Ordinal))
            {
                var text = next.First[(next.First.IndexOf(' ', StringComparison.Ordinal) + 1)..];
                return new(text.Split(' ')[0].ToUpperInvariant(), text, before);
            }

            before.Add(next.First);
        }

        return new("", "too many lines", before);
    }

    /// <summary>Runs STARTTLS (RFC 3501 §6.2.1).</summary>
    public async Task SecureAsync()
    {
        if (!(await AskAsync("STARTTLS")).IsOk)
        {
            throw Visit.Missing("STARTTLS is refused; --imap-tls none sends passwords in the clear");
        }

        await client.UpgradeAsync();
    }

    /// <summary>Appends a message to INBOX with a synchronizing literal.</summary>
    /// <exception cref="ProbeStoppedException">The server refused the message.</exception>
    public async Task AppendAsync(string message, string flags = "")
    {
        var answer = await AskAsync($"APPEND INBOX {flags}{{{message.Length}}}");
        answer = answer.Status == "+" ? await GoOnAsync(message) : answer;
        if (!answer.IsOk)
        {
            throw new ProbeStoppedException(Finding.Fail($"APPEND: {answer}"));
        }
    }

    public ValueTask DisposeAsync() => client.DisposeAsync();
}
