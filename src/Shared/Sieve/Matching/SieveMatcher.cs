using System.Collections.Immutable;
using System.Globalization;
using MailCluster.Shared.Sieve.Running;
using MailCluster.Shared.Sieve.Syntax;

namespace MailCluster.Shared.Sieve.Matching;

/// <summary>A comparator, a match type and the keys of one test (RFC 5228 §2.7, RFC 5231, RFC 4790 §9).</summary>
internal sealed class SieveMatcher
{
    private const int WorkPerComparison = 30;

    private readonly string _type;
    private readonly string? _relation;
    private readonly bool _ignoresCase;
    private readonly bool _isNumeric;
    private readonly ImmutableArray<SieveString> _written;

    /// <summary>The prepared keys. An element is null if its key has variables.</summary>
    private readonly Key?[] _keys;

    public SieveMatcher(string comparator, SieveTag? match, ImmutableArray<SieveString> keys)
    {
        (_type, _written) = (match?.Name ?? "is", keys);
        (_ignoresCase, _isNumeric) = (comparator == "i;ascii-casemap", comparator == "i;ascii-numeric");
        _relation = _type is "count" or "value" ? RawText.Lower(match!.Value.First.Text) : null;
        if (_relation is not (null or "gt" or "ge" or "lt" or "le" or "eq" or "ne"))
        {
            throw new SieveException(
                $"{RawText.Quote(_relation)} is not a relation. Use \"gt\", \"ge\", \"lt\", \"le\", \"eq\" or \"ne\".");
        }

        if (_isNumeric && _type is "contains" or "matches" or "regex")
        {
            throw new SieveException($"The comparator \"i;ascii-numeric\" cannot be used with \":{_type}\".");
        }

        _keys = [.. keys.Select(key => key.IsConstant ? Prepare(key.Text) : null)];
    }

    public bool IsCount => _type == "count";

    public int Patterns => _type == "regex" ? _written.Length : 0;

    /// <summary>Returns whether any value matches any key, or whether their number does for ":count".</summary>
    /// <param name="captures">Whether a match of ":matches" or ":regex" sets the match variables.</param>
    public bool Matches(List<string> values, SieveVariables variables, bool captures = true)
    {
        var keys = _keys;
        for (var at = 0; at < keys.Length; at++)
        {
            if (keys[at] is null)
            {
                keys = keys == _keys ? [.. _keys] : keys;
                keys[at] = Prepare(variables.Expand(_written[at]));
            }
        }

        return Matches(values, keys!, variables, captures);
    }

    /// <summary>Like Matches, but a key may hold several flags, separated by spaces (RFC 5232 §2).</summary>
    public bool MatchesFlags(List<string> flags, SieveVariables variables)
    {
        if (_type is not ("is" or "contains"))
        {
            return Matches(flags, variables);
        }

        var keys = _written.SelectMany(key => Words(variables.Expand(key))).Select(Prepare);
        return Matches(flags, [.. keys], variables, captures: false);
    }

    private static string[] Words(string key) =>
        key.Split(' ', StringSplitOptions.RemoveEmptyEntries) is { Length: > 0 } words ? words : [""];

    private bool Matches(List<string> values, Key[] keys, SieveVariables variables, bool captures)
    {
        captures &= variables.AreEnabled;
        foreach (var value in IsCount ? [values.Count.ToString(CultureInfo.InvariantCulture)] : values)
        {
            variables.Work.Spend(value.Length);
            var folded = _ignoresCase ? RawText.Upper(value) : value;
            foreach (var key in keys)
            {
                variables.Work.Spend(WorkPerComparison);
                if (key.Pattern is null)
                {
                    if (Compare(folded, key.Text, variables.Work))
                    {
                        return true;
                    }
                }
                else if (key.Pattern.Match(value, folded, captures, variables.Work) is { } parts)
                {
                    variables.SetMatches(parts);
                    return true;
                }
            }
        }

        return false;
    }

    private bool Compare(string value, string key, WorkBudget work)
    {
        if (_type == "contains")
        {
            return SubstringSearch.IndexOf(value, key, work) >= 0;
        }

        work.Spend(_isNumeric ? value.Length + key.Length : Math.Min(value.Length, key.Length));
        var order = _isNumeric ? CompareNumbers(value, key) : string.CompareOrdinal(value, key);
        return _relation switch
        {
            "gt" => order > 0,
            "ge" => order >= 0,
            "lt" => order < 0,
            "le" => order <= 0,
            "ne" => order != 0,
            _ => order == 0,
        };
    }

    /// <summary>RFC 4790 §9.1.1: only leading digits count, and a string without any is positive infinity.</summary>
    private static int CompareNumbers(ReadOnlySpan<char> left, ReadOnlySpan<char> right)
    {
        left = left.IndexOfAnyExceptInRange('0', '9') is >= 0 and var leftEnd ? left[..leftEnd] : left;
        right = right.IndexOfAnyExceptInRange('0', '9') is >= 0 and var rightEnd ? right[..rightEnd] : right;
        if (left.IsEmpty || right.IsEmpty)
        {
            return left.IsEmpty.CompareTo(right.IsEmpty);
        }

        left = left.TrimStart('0');
        right = right.TrimStart('0');
        return left.Length != right.Length ? left.Length - right.Length : left.SequenceCompareTo(right);
    }

    private Key Prepare(string key)
    {
        var folded = _ignoresCase ? RawText.Upper(key) : key;
        return new(folded, _type switch
        {
            "matches" => new WildcardPattern(folded),
            "regex" => new PosixPattern(key, _ignoresCase),
            _ => null,
        });
    }

    private sealed record Key(string Text, ISievePattern? Pattern);
}

/// <summary>The key of ":matches" or ":regex".</summary>
internal interface ISievePattern
{
    /// <param name="folded">The value in upper case if the comparator ignores case, and otherwise the value.</param>
    /// <returns>Null if the value does not match. Otherwise the match variables, or none if not capturing.</returns>
    string[]? Match(string value, string folded, bool captures, WorkBudget work);
}
