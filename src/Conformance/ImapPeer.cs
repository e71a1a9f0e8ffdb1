namespace MailCluster.Frontend.Conformance;

/// <summary>The responses to one command of IMAP.</summary>
/// <param name="Status">OK, NO or BAD; "+" when the server waits for more; empty when nothing came.</param>
/// <param name="Text">The line that has it, without its tag.</param>
/// <param name="Before">The lines before it, literals among them.</param>
internal sealed record ImapAnswer(string Status, string Text, IReadOnlyList<string> Before)
{
    private const int ShownMost = 60;

    public bool IsOk => Status == "OK";

    /// <summary>Whatever the case of its letters.</summary>
    public bool Says(string text) => Before.Any(line => line.Contains(text, StringComparison.OrdinalIgnoreCase));

    public override string ToString() => Text.Length <= ShownMost ? Text : Text[..(ShownMost - 3)] + "...";
}

/// <summary>A server in a conversation of IMAP.</summary>
internal sealed class ImapPeer(LineClient client, Reply greeting) : IAsyncDisposable
{
    /// <summary>Lines before the one that ends a command that are read at most.</summary>
    private const int LinesMax = 100_000;

    private int _commands;

    public LineClient Client => client;

    public Reply Greeting => greeting;

    public async Task<ImapAnswer> AskAsync(string command)
    {
        await client.SendAsync($"c{++_commands} {command}\r\n");
        return await ReadAsync();
    }

    /// <summary>More of the command that waits for it.</summary>
    public async Task<ImapAnswer> GoOnAsync(string text)
    {
        await client.SendAsync(text + "\r\n");
        return await ReadAsync();
    }

    /// <summary>Up to the end of the last command, or to where the server waits for more of it.</summary>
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

    /// <summary>RFC 3501 §6.2.1.</summary>
    public async Task SecureAsync()
    {
        if (!(await AskAsync("STARTTLS")).IsOk)
        {
            throw Visit.Missing("STARTTLS is refused; --imap-tls none sends passwords in the clear");
        }

        await client.UpgradeAsync();
    }

    /// <summary>A message into INBOX, by a literal that waits for its turn.</summary>
    /// <exception cref="ProbeStoppedException">It is not taken.</exception>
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
