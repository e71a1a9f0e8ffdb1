using System.Text.RegularExpressions;

namespace MailCluster.Shared.Sieve.Matching;

/// <summary>
/// The key of ":regex". It runs on .NET's engine without backtracking, whose time is linear in the length of the value.
/// Unlike the other match types it compares characters, so that "[äöü]" works as its author expects.
/// </summary>
internal sealed class PosixPattern : ISievePattern
{
    /// <summary>Building an automaton takes far longer than using it.</summary>
    private const int WorkToBuild = 500_000;

    private readonly string _translated;
    private readonly int _size;
    private readonly bool _ignoresCase;
    private Regex? _regex;

    /// <param name="key">A POSIX extended regular expression in raw text.</param>
    public PosixPattern(string key, bool ignoresCase)
    {
        (_translated, _size) = PosixSyntax.Translate(key);
        _ignoresCase = ignoresCase;
    }

    public string[]? Match(string value, string folded, bool captures, WorkBudget work)
    {
        // Every run pays for the build once, so that its result does not depend on earlier runs.
        work.SpendOnce(this, WorkToBuild);
        work.Spend((long)value.Length * (2 + _size));
        var regex = _regex ??= Build();
        var text = RawText.ToText(value);
        if (!captures)
        {
            return regex.IsMatch(text) ? [] : null;
        }

        return regex.Match(text) is { Success: true } match
            ? [.. match.Groups.Values.Take(SieveLimits.MatchVariables).Select(static one => RawText.From(one.Value))]
            : null;
    }

    private Regex Build()
    {
        try
        {
            return new(_translated, RegexOptions.NonBacktracking | RegexOptions.Singleline
                | RegexOptions.CultureInvariant | (_ignoresCase ? RegexOptions.IgnoreCase : RegexOptions.None));
        }
        catch (NotSupportedException)
        {
            throw new SieveException("The regular expression is too large.");
        }
    }
}
