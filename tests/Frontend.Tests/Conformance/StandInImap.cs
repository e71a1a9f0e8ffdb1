using System.Globalization;
using System.Text.RegularExpressions;

namespace MailCluster.Frontend.Tests.Conformance;

/// <summary>
/// A fake IMAP server with one mailbox and only what the probes need. In replies, "$" stands for the command's tag.
/// </summary>
internal sealed partial class StandInImap(IReadOnlyDictionary<string, string> lies) : StandIn(lies)
{
    private readonly Lock _lock = new();
    private readonly List<(string Flags, string Text)> _messages = [];
    private TaskCompletionSource _arrived = new();

    protected override async Task ServeAsync(Conversation client)
    {
        await client.SayAsync(Answer("(greeting)", "* OK [CAPABILITY IMAP4rev1 LITERAL+] stand-in"));
        while (await client.HearAsync() is { } line)
        {
            var (tag, command) = (line.Split(' ')[0], line[(line.IndexOf(' ', StringComparison.Ordinal) + 1)..]);
            if (Literal().Match(command) is { Success: true } literal)
            {
                command = command[..literal.Index] + await HearLiteralAsync(client, literal);
            }

            // Another client may append as soon as the reply to IDLE is sent.
            var arrival = _arrived.Task;
            var reply = Answer(command, Honest(command));
            await client.SayAsync(
                reply.Replace("$", tag, StringComparison.Ordinal).Replace("{dollar}", "$", StringComparison.Ordinal));
            if (reply == "+ idling")
            {
                await arrival;
                await client.SayAsync(Answer("(arrived)", $"* {_messages.Count} EXISTS"));
                await client.HearAsync();
                await client.SayAsync($"{tag} OK done");
            }
            else if (reply.StartsWith('+'))
            {
                await client.HearAsync();
                await client.SayAsync($"{tag} BAD cancelled");
            }
        }
    }

    /// <summary>Reads the rest of a command, including its literal. An appended message is stored.</summary>
    private async Task<string> HearLiteralAsync(Conversation client, Match literal)
    {
        if (!literal.Value.Contains('+', StringComparison.Ordinal))
        {
            await client.SayAsync(Answer("(literal)", "+ go on"));
        }

        var left = int.Parse(literal.Groups[1].Value, CultureInfo.InvariantCulture);
        var lines = new List<string>();
        for (; left > 0; left -= lines[^1].Length + 2)
        {
            lines.Add(await client.HearAsync() ?? "");
        }

        if (left == 0)
        {
            await client.HearAsync();
        }

        return string.Join("\r\n", lines);
    }

    private string Honest(string command)
    {
        var words = (command.StartsWith("UID ", StringComparison.Ordinal) ? command[4..] : command).Split(' ');
        lock (_lock)
        {
            switch (words[0])
            {
                case "CAPABILITY":
                    return "* CAPABILITY IMAP4rev1 LITERAL+\r\n$ OK done";
                case "APPEND":
                    var flags = words[2].StartsWith('(') ? words[2] : "()";
                    _messages.Add((flags, command[command.IndexOf("From:", StringComparison.Ordinal)..]));
                    _arrived.TrySetResult();
                    _arrived = new();
                    return "$ OK done";
                case "SELECT":
                    return $"* FLAGS (\\Seen)\r\n* {_messages.Count} EXISTS\r\n* OK [UIDVALIDITY 1] valid\r\n$ OK done";
                case "FETCH" when !command.StartsWith("UID", StringComparison.Ordinal):
                    return "$ BAD select first";
                case "SEARCH":
                    return $"* SEARCH {_messages.Count}\r\n$ OK done";
                case "FETCH":
                    return $"* {_messages.Count} FETCH ({Item(words[2])})\r\n$ OK done";
                case "IDLE":
                    return "+ idling";
                case "NAMESPACE":
                    return "* NAMESPACE ((\"\" \"/\")) NIL NIL\r\n$ OK done";
                case "AUTHENTICATE":
                    return words[1].StartsWith("X-", StringComparison.Ordinal) ? "$ NO unknown" : "+ ";
                case "LOGOUT":
                    return "* BYE bye\r\n$ OK done";
                case "XYZZY":
                    return "$ BAD what";
                default:
                    return "$ OK done";
            }
        }
    }

    private string Item(string name)
    {
        var (flags, text) = _messages[^1];
        return name switch
        {
            "ENVELOPE" => $"ENVELOPE (\"{Field(text, "Date")}\" \"{Field(text, "Subject")}\" "
                + $"((\"Ann\" NIL \"ann\" \"client.example.test\")) NIL NIL NIL NIL NIL NIL \"{Field(text, "Message-ID")}\")",
            "BODYSTRUCTURE" when text.Contains("multipart", StringComparison.Ordinal) =>
                "BODYSTRUCTURE ((\"TEXT\" \"PLAIN\" (\"CHARSET\" \"iso-8859-1\") NIL NIL \"QUOTED-PRINTABLE\" 7 1 NIL NIL NIL)"
                + "(\"APPLICATION\" \"OCTET-STREAM\" (\"NAME\" \"a long name.bin\") NIL NIL \"BASE64\" 4 NIL "
                + "(\"ATTACHMENT\" (\"FILENAME\" \"b c.bin\")) NIL) \"MIXED\")",
            "BODYSTRUCTURE" => "BODYSTRUCTURE (\"TEXT\" \"PLAIN\" NIL NIL NIL \"7BIT\" 16 1)",
            _ => $"FLAGS {flags.Replace("$", "{dollar}", StringComparison.Ordinal)}",
        };
    }

    private static string Field(string text, string name) =>
        text.Split("\r\n").First(line => line.StartsWith(name + ": ", StringComparison.Ordinal))[(name.Length + 2)..];

    [GeneratedRegex(@"\{(\d+)\+?\}$")]
    private static partial Regex Literal();
}
