using System.Text;

namespace MailCluster.Shared.Sieve.Matching;

/// <summary>
/// The key of ":matches" (RFC 5228 §2.7.1). "?" matches one byte, and each "*" matches as little as possible
/// (RFC 5229 §3.2). The first place where a section fits is therefore the right one, and nothing is tried twice.
/// </summary>
internal sealed class WildcardPattern : ISievePattern
{
    /// <summary>Stands for "?". It cannot occur in raw text.</summary>
    private const char AnyByte = '\u0100';

    /// <summary>The parts before, between and after the asterisks.</summary>
    private readonly List<string> _sections = [];

    public WildcardPattern(string key)
    {
        var section = new StringBuilder();
        for (var at = 0; at < key.Length; at++)
        {
            if (key[at] == '*')
            {
                _sections.Add(section.ToString());
                section.Clear();
            }
            else
            {
                section.Append(key[at] == '\\' && at + 1 < key.Length ? key[++at] : key[at] == '?' ? AnyByte : key[at]);
            }
        }

        _sections.Add(section.ToString());
    }

    public string[]? Match(string value, string folded, bool captures, WorkBudget work)
    {
        List<string>? parts = captures ? [value] : null;
        var done = 0;
        for (var number = 0; number < _sections.Count; number++)
        {
            var section = _sections[number];
            work.Spend(section.Length + 10);
            var start = number == 0 ? 0
                : number == _sections.Count - 1 ? folded.Length - section.Length
                : Find(folded, done, section, work);
            if (start < done || !Fits(folded.AsSpan(start), section))
            {
                return null;
            }

            if (parts is { Count: < SieveLimits.MatchVariables })
            {
                if (number > 0)
                {
                    parts.Add(value[done..start]);
                }

                parts.AddRange(Enumerable.Range(0, section.Length).Where(at => section[at] == AnyByte)
                    .Take(SieveLimits.MatchVariables).Select(at => value.Substring(start + at, 1)));
            }

            done = start + section.Length;
        }

        return done == folded.Length ? parts?.ToArray() ?? [] : null;
    }

    private static int Find(string text, int from, string section, WorkBudget work)
    {
        if (!section.Contains(AnyByte))
        {
            return SubstringSearch.IndexOf(text.AsSpan(from), section, work) is >= 0 and var at ? from + at : -1;
        }

        for (var at = from; at + section.Length <= text.Length; at++)
        {
            work.Spend(section.Length);
            if (Fits(text.AsSpan(at), section))
            {
                return at;
            }
        }

        return -1;
    }

    private static bool Fits(ReadOnlySpan<char> text, string section)
    {
        for (var at = 0; at < section.Length; at++)
        {
            if (at == text.Length || (section[at] != AnyByte && section[at] != text[at]))
            {
                return false;
            }
        }

        return true;
    }
}
