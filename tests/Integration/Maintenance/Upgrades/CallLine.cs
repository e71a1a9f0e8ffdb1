using System.Text.RegularExpressions;

namespace MailCluster.Integration.Maintenance.Upgrades;

/// <summary>A call of the recorded script, written as "[await ][old ]KIND: TEXT[ => FILTER]".</summary>
internal sealed partial record CallLine(bool IsAwaited, bool IsForOldServer, string Kind, string Text, Regex? Filter)
{
    public bool IsRequest => Text is [>= 'A' and <= 'Z', ..];

    /// <summary>The name of the filter's named group. Later calls can use its value.</summary>
    public string? Variable => Filter?.GetGroupNames().FirstOrDefault(name => char.IsAsciiLetter(name[0]));

    /// <summary>The words of a command. Single quotes enclose a word with spaces.</summary>
    public IEnumerable<string> Words => Word().Matches(Text).Select(word => word.Value.Trim('\''));

    /// <summary>The words after the program's name, if the call runs a command.</summary>
    public string? Command => Kind switch
    {
        "host" or "tenant" when !IsRequest => Text,
        "sh" or "stopped" when Text.Split("mailcluster ", 2) is [_, var command] => command,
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
            match.Groups["await"].Success, match.Groups["old"].Success, match.Groups["kind"].Value,
            match.Groups["text"].Value, filter.Success ? new Regex(filter.Value) : null);
    }

    [GeneratedRegex(@"^(?<await>await )?(?<old>old )?(?<kind>\w+): (?<text>.+?)( => (?<filter>.+))?$")]
    private static partial Regex Syntax();

    [GeneratedRegex("'[^']*'|[^ ]+")]
    private static partial Regex Word();
}
