using System.Collections.Immutable;
using System.Text;
using MailCluster.Shared.Tokens;

namespace MailCluster.Shared.Scim;

/// <summary>
/// One comparison of a filter. Providers send only this part of the grammar of RFC 7644 §3.4.2.2:
/// <code>
/// filter = term *("and" term)
/// term   = "(" filter ")" / path "eq" value / path "[" filter "]" [["." name] "eq" value]
/// </code>
/// </summary>
/// <param name="Attribute">The path in lower case, without its schema and brackets, such as "members.value".</param>
/// <param name="Value">A number or a boolean is given as text.</param>
internal sealed record ScimFilter(string Attribute, string Value)
{
    public const int TermsMax = 8;

    /// <summary>It also limits the depth of parentheses.</summary>
    private const int TokensMax = 16 * TermsMax;

    /// <returns>Null unless the text is a single comparison.</returns>
    public static ScimFilter? Parse(string text) => ParseAll(text) is [var only] ? only : null;

    /// <summary>Returns the comparisons, all of which must hold, or null if the filter has another form.</summary>
    public static ImmutableArray<ScimFilter>? ParseAll(string text)
    {
        var (tokens, terms) = (new Queue<string>(Split(text).Take(TokensMax + 1)), new List<ScimFilter>());
        return tokens.Count <= TokensMax && ReadFilter(tokens, "", terms) && tokens.Count == 0
            && terms.Count <= TermsMax ? terms.ToImmutableArray() : null;
    }

    private static IEnumerable<string> Split(string text)
    {
        for (int start = 0, end = 1; start < text.Length; start = end++)
        {
            if (text[start] == '"')
            {
                while (end < text.Length && text[end] != '"')
                {
                    end += text[end] == '\\' ? 2 : 1;
                }

                end = Math.Min(end + 1, text.Length);
            }

            while (!IsDelimiter(text[start]) && end < text.Length && !IsDelimiter(text[end]))
            {
                end++;
            }

            if (text[start] != ' ')
            {
                yield return text[start..end];
            }
        }
    }

    private static bool IsDelimiter(char one) => one is ' ' or '"' or '(' or ')' or '[' or ']';

    private static bool Skip(Queue<string> tokens, string word) =>
        tokens.TryPeek(out var next) && next.Equals(word, StringComparison.OrdinalIgnoreCase)
        && tokens.TryDequeue(out _);

    private static bool ReadFilter(Queue<string> tokens, string parent, List<ScimFilter> terms) =>
        ReadTerm(tokens, parent, terms) && (!Skip(tokens, "and") || ReadFilter(tokens, parent, terms));

    private static bool ReadTerm(Queue<string> tokens, string parent, List<ScimFilter> terms)
    {
        if (Skip(tokens, "("))
        {
            return ReadFilter(tokens, parent, terms) && Skip(tokens, ")");
        }

        if (!tokens.TryDequeue(out var name) || IsDelimiter(name[0]))
        {
            return false;
        }

        var (path, first) = (parent + ScimChange.PlainPath(name), terms.Count);
        if (parent.Length > 0 || !Skip(tokens, "["))
        {
            return Skip(tokens, "eq") && ReadValue(tokens, path, terms);
        }

        // Entra compares after the brackets, with or without ".value".
        var isRead = ReadFilter(tokens, $"{path}.", terms) && Skip(tokens, "]")
            && (tokens.TryPeek(out var next) && next[0] == '.' ? ReadTerm(tokens, path, terms)
                : !Skip(tokens, "eq") || ReadValue(tokens, $"{path}.value", terms));

        // The brackets describe one item, which the list could not express if it had two values.
        return isRead && terms.Skip(first).DistinctBy(static term => term.Attribute).Count() == terms.Count - first;
    }

    /// <summary>Entra's older requests have no quotation marks.</summary>
    private static bool ReadValue(Queue<string> tokens, string path, List<ScimFilter> terms)
    {
        var value = !tokens.TryDequeue(out var token) ? null
            : token[0] == '"' ? JsonText.Parse(Encoding.UTF8.GetBytes(token))?.GetString()
            : char.IsAsciiLetterOrDigit(token[0]) && token != "null" ? token : null;
        if (value is null || value.Contains('\0'))
        {
            return false;
        }

        terms.Add(new(path, value.Trim()));
        return true;
    }
}
