using System.Globalization;
using System.Text.RegularExpressions;

namespace MailCluster.Integration.Support;

/// <summary>
/// The client commands of one dialogue. A file in Dialogues has one command per line, without a tag. The prefix "2 "
/// selects a second session of the same user. Lines that begin with "|" form a literal at the end of the command, in
/// which "\n" also ends a line. "$uidvalidity" and "$modseq" come from the session's last SELECT.
/// </summary>
internal sealed partial record ImapScript(string Name, IReadOnlyList<ImapScript.Step> Steps)
{
    /// <summary>The files in tests/Transcripts/imap that need no scripted limit, failure or MODSEQ.</summary>
    private static readonly string[] Transcripts =
    [
        "check", "close", "copy", "create", "delete", "examine", "expunge", "fetch-vanished", "getquota",
        "getquotaroot", "list", "lsub", "move", "namespace", "rename", "search-save-fails", "select", "setquota",
        "sort", "store-mdnsent", "subscribe", "thread", "unselect", "unsubscribe",
    ];

    public static string Folder { get; } = Path.Combine(Programs.Root, "tests", "Integration", "Dialogues");

    public static IEnumerable<ImapScript> All() => Directory.GetFiles(Folder, "*.imap").Order(StringComparer.Ordinal)
        .Select(path => Read(Path.GetFileNameWithoutExtension(path), File.ReadLines(path)))
        .Concat(Transcripts.Select(name => Read(name, CommandsOfTranscript(name))));

    private static ImapScript Read(string name, IEnumerable<string> lines)
    {
        List<Step> steps = [];
        foreach (string line in lines.Where(line => line is not ("" or ['#', ..])))
        {
            if (line[0] == '|')
            {
                string text = line[1..].Replace("\\n", "\r\n", StringComparison.Ordinal);
                steps[^1] = steps[^1] with { Literal = $"{steps[^1].Literal}{text}\r\n" };
            }
            else
            {
                steps.Add(char.IsAsciiDigit(line[0]) ? new(line[0], line[2..]) : new('1', line));
            }
        }

        return new(name, steps);
    }

    private static IEnumerable<string> CommandsOfTranscript(string name)
    {
        string[] lines = File.ReadAllLines(Path.Combine(Programs.Root, "tests", "Transcripts", "imap", name + ".txt"));
        string options = lines.Single(line => line.StartsWith("options:", StringComparison.Ordinal));
        int messages = int.Parse("0" + MessageCount().Match(options).Value, CultureInfo.InvariantCulture);
        for (int i = 0; i < messages; i++)
        {
            yield return i == 1 ? @"APPEND INBOX (\Seen)" : "APPEND INBOX";
            yield return $@"|Date: 9 Sep 2001 10:0{i} +0000\nSubject: {i}\n\nbody {i}";
        }

        if (options.Contains("select", StringComparison.Ordinal))
        {
            yield return "SELECT INBOX";
        }

        foreach (string line in lines.Where(line => line.StartsWith("C: ", StringComparison.Ordinal)))
        {
            yield return line.Split(' ', 3)[2];
        }
    }

    [GeneratedRegex(@"(?<=messages=)\d+")]
    private static partial Regex MessageCount();

    internal sealed record Step(char Session, string Command, string? Literal = null);
}
