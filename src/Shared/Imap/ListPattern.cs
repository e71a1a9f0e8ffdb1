using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Shared.Imap;

/// <summary>
/// Matches LIST patterns (RFC 9051 §6.3.9). "*" matches any text, and "%" any text without a separator.
/// </summary>
public static class ListPattern
{
    /// <summary>Uses dynamic programming, so the time is bounded by the product of the two lengths.</summary>
    public static bool Matches(string name, string pattern)
    {
        if (!HasWildcards(pattern))
        {
            return name == pattern;
        }

        if (pattern.EndsWith('*') && pattern.AsSpan().IndexOfAny('*', '%') == pattern.Length - 1)
        {
            return name.AsSpan().StartsWith(pattern.AsSpan(..^1));
        }

        // reached[n] is true if the pattern so far matches the first n characters.
        var reached = new bool[name.Length + 1];
        reached[0] = true;
        foreach (var letter in pattern)
        {
            if (letter is '*' or '%')
            {
                for (var i = 1; i <= name.Length; i++)
                {
                    reached[i] |= reached[i - 1] && (letter == '*' || name[i - 1] != FolderName.Separator);
                }

                continue;
            }

            for (var i = name.Length; i > 0; i--)
            {
                reached[i] = reached[i - 1] && name[i - 1] == letter;
            }

            reached[0] = false;
        }

        return reached[name.Length];
    }

    internal static bool HasWildcards(string pattern) => pattern.AsSpan().ContainsAny('*', '%');
}
