using System.Text.RegularExpressions;

namespace MailCluster.Integration.Maintenance.Upgrades;

/// <summary>A call of the recorded script, which is written as "[await ]KIND: TEXT[ => FILTER]".</summary>
internal sealed partial record CallLine(bool IsAwaited, string Kind, string Text, Regex? Filter)
{
    public bool IsRequest => Text is [>= 'A' and <= 'Z', ..];

    /// <summary>The words of a command. Single quotes enclose a word with spaces.</summary>
    public IEnumerable<string> Words => Word().Matches(Text).Select(word => word.Value.Trim('\''));

    /// <summary>The words after the program's name, if the call runs a command.</summary>
    public string? Command => Kind switch
    {
        "host" or "tenant" when !IsRequest => Text,
        "sh" when Text.Split("mailcluster ", 2) is [_, var command] => command,
        _ => null,
    };

    public static CallLine Parse(string line)
    {
        Match match = Syntax().Match(line);
        if (!match.Success)
        {
            throw new FormatException($"This line is not a call: {line}");
        }

        Group filter = match.Groups["filter"];
        return new(
            match.Groups["await"].Success, match.Groups["kind"].Value, match.Groups["text"].Value,
            filter.Success ? new Regex(filter.Value) : null);
    }

    [GeneratedRegex(@"^(?<await>await )?(?<kind>\w+): (?<text>.+?)( => (?<filter>.+))?$")]
    private static partial Regex Syntax();

    [GeneratedRegex("'[^']*'|[^ ]+")]
    private static partial Regex Word();
}
