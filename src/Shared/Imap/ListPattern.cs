using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Shared.Imap;

/// <summary>list-mailbox (RFC 9051 §6.3.9): "*" is any text, "%" any without a separator.</summary>
public static class ListPattern
{
    /// <summary>Steps are bounded by the two lengths: each row of the table is filled once.</summary>
    public static bool Matches(string name, string pattern)
    {
        if (!HasWildcards(pattern))
        {
            return name == pattern;
        }

        // reached[n]: the pattern so far matches the first n letters.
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
