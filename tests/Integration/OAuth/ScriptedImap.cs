using System.Collections.Concurrent;
using System.Globalization;
using System.Net;

namespace MailCluster.Integration.OAuth;

/// <summary>An IMAP server that behaves as the users of Gmail and Microsoft 365 report it.</summary>
internal sealed class ScriptedImap : IDisposable
{
    private readonly TokenServer _tokens;
    private readonly LineServer _server;

    public ScriptedImap(TokenServer tokens) => (_tokens, _server) = (tokens, new(usesTls: true, Serve));

    public IPEndPoint Endpoint => _server.Endpoint;

    public bool IsGmail { get; init; }

    /// <summary>A message's number is its UID in every folder, its X-GM-MSGID and its subject.</summary>
    public Dictionary<string, (string Attributes, int[] Messages)> Folders { get; } = [];

    /// <summary>Each reply replaces the answer to the next command that contains the word.</summary>
    public ConcurrentQueue<(string Word, string Reply)> Faults { get; } = [];

    public ConcurrentQueue<int> Downloads { get; } = [];

    /// <summary>Runs once, when All Mail is next opened. That is after the other labels were read.</summary>
    public Action? AtAllMail { get; set; }

    public void Dispose() => _server.Dispose();

    private static bool IsIn(string set, int number) => set.Split(',').Select(range => range.Split(':'))
        .Any(ends => Number(ends[0]) <= number && number <= Number(ends[^1]));

    private static int Number(string text) => text == "*" ? int.MaxValue
        : int.Parse(text, CultureInfo.InvariantCulture);

    private void Serve(StreamReader input, StreamWriter output)
    {
        string capabilities = $"CAPABILITY IMAP4rev1 SASL-IR AUTH=XOAUTH2{(IsGmail ? " X-GM-EXT-1" : "")}";
        output.WriteLine($"* OK [{capabilities}] ready");
        int[] selected = [];
        while (input.ReadLine() is { } line)
        {
            string[] words = line.Split(' ');
            if (Faults.TryPeek(out var fault) && line.Contains(fault.Word, StringComparison.Ordinal))
            {
                Faults.TryDequeue(out _);
                if (fault.Reply[0] == '*')
                {
                    // The client reconnects as soon as it has the reply.
                    _tokens.RevokeAll();
                    output.WriteLine(fault.Reply);
                    return;
                }

                output.WriteLine($"{words[0]} {fault.Reply}");
                continue;
            }

            string? name = Folders.Keys.Where(one => line.Contains(one, StringComparison.Ordinal))
                .MaxBy(one => one.Length);
            string result = "OK done";
            switch (words[1])
            {
                case "CAPABILITY":
                    output.WriteLine($"* {capabilities}");
                    break;
                case "AUTHENTICATE":
                    result = _tokens.Accepts(words[3]) ? result : "NO AUTHENTICATE failed.";
                    break;
                case "LIST" or "LSUB":
                    List(words[1], line.EndsWith("\"\" \"\"", StringComparison.Ordinal), name, output);
                    break;
                case "STATUS":
                    output.WriteLine($"* STATUS \"{name}\" (MESSAGES {Folders[name!].Messages.Length})");
                    break;
                case "EXAMINE":
                    selected = Folders[name!].Messages;
                    if (Folders[name!].Attributes == "\\All")
                    {
                        AtAllMail?.Invoke();
                        AtAllMail = null;
                    }

                    output.WriteLine($"* {selected.Length} EXISTS\r\n* OK [UIDVALIDITY 7] ok\r\n* OK [UIDNEXT 100] ok");
                    result = "OK [READ-ONLY] done";
                    break;
                case "FETCH" or "UID":
                    Fetch(line, words[1] == "UID" ? words[3] : "1:*", selected, output);
                    break;
            }

            output.WriteLine($"{words[0]} {result}");
        }
    }

    private void List(string verb, bool isRoot, string? only, StreamWriter output)
    {
        if (isRoot)
        {
            output.WriteLine("* LIST (\\Noselect) \"/\" \"\"");
            return;
        }

        foreach (var (name, folder) in Folders.Where(one => only is null || one.Key == only))
        {
            output.WriteLine($"* {verb} ({folder.Attributes}) \"/\" \"{name}\"");
        }
    }

    private void Fetch(string command, string set, int[] selected, StreamWriter output)
    {
        foreach ((int index, int number) in selected.Index().Where(one => IsIn(set, one.Item)))
        {
            string text = $"Subject: {number}\r\n\r\nbody\r\n";
            string items = $"FLAGS (\\Seen) INTERNALDATE \"01-Jan-2024 10:00:00 +0000\" RFC822.SIZE {text.Length}"
                + (command.Contains("X-GM-MSGID", StringComparison.Ordinal) ? $" X-GM-MSGID {number}" : "");
            if (command.Contains("BODY.PEEK[]", StringComparison.Ordinal))
            {
                Downloads.Enqueue(number);
                items = $"BODY[] {{{text.Length}}}\r\n{text}";
            }
            else if (command.Contains("BODY.PEEK[HEADER]", StringComparison.Ordinal))
            {
                string header = text[..^"body\r\n".Length];
                items = $"BODY[HEADER] {{{header.Length}}}\r\n{header}";
            }

            output.WriteLine($"* {index + 1} FETCH (UID {number} {items})");
        }
    }
}
