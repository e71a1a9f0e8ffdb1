namespace MailCluster.Testing.Recorded;

/// <summary>A line of a script.</summary>
/// <param name="Part">The heading above the call.</param>
/// <param name="Name">The text, with " #2" and so on if the part repeats it.</param>
/// <param name="Since">The first version that knows the call, or null if all recorded releases do.</param>
public sealed record ScriptCall(string Part, string Text, string Name, Version? Since)
{
    public bool IsKnownTo(Version release) => Since is null || Since <= release;
}

/// <summary>Reads a script.txt, whose format tests/Recorded/README.md describes.</summary>
public static class CallScript
{
    public const string Heading = "## ";

    private const string Since = "since ";

    public static List<ScriptCall> Parse(IEnumerable<string> lines)
    {
        List<ScriptCall> calls = [];
        var part = "";
        Version? since = null;
        foreach (var line in lines)
        {
            if (line.StartsWith(Heading, StringComparison.Ordinal))
            {
                part = line[Heading.Length..];
                since = null;
            }
            else if (line.StartsWith(Since, StringComparison.Ordinal))
            {
                var next = Version.Parse(line[Since.Length..]);
                if (next <= since)
                {
                    throw new FormatException($"In the part {part}, \"{line}\" must come before \"{Since}{since}\".");
                }

                since = next;
            }
            else if (line is not ([] or ['#', ..]))
            {
                var earlier = calls.Count(call => call.Part == part && call.Text == line);
                calls.Add(new(part, line, earlier == 0 ? line : $"{line} #{earlier + 1}", since));
            }
        }

        return calls;
    }
}
