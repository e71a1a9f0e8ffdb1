namespace MailCluster.Shared.Imap;

/// <summary>Extracts the base subject, without "Re:", "Fwd:" and mailing list tags (RFC 5256 §2.1).</summary>
public static class BaseSubject
{
    /// <param name="subject">The decoded and unfolded subject.</param>
    public static string Of(string subject) => Of(subject, out _);

    /// <param name="isReply">True if the subject was marked as a reply or a forward.</param>
    public static string Of(string subject, out bool isReply)
    {
        isReply = false;
        var rest = WithSingleBlanks(subject).AsSpan();
        while (true)
        {
            rest = WithoutLeaders(WithoutTrailers(rest, ref isReply), ref isReply);
            if (!rest.StartsWith("[fwd:", StringComparison.OrdinalIgnoreCase) || rest[^1] != ']')
            {
                return rest.ToString();
            }

            rest = rest[5..^1];
            isReply = true;
        }
    }

    private static string WithSingleBlanks(string text) =>
        text.Contains('\t', StringComparison.Ordinal) || text.Contains("  ", StringComparison.Ordinal)
            ? string.Join(' ', text.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries)) : text;

    private static ReadOnlySpan<char> WithoutTrailers(ReadOnlySpan<char> text, scoped ref bool isReply)
    {
        text = text.TrimEnd();
        while (text.EndsWith("(fwd)", StringComparison.OrdinalIgnoreCase))
        {
            text = text[..^5].TrimEnd();
            isReply = true;
        }

        return text;
    }

    /// <summary>
    /// Removes "Re:" and similar prefixes with the bracketed tags before them. Other leading tags are removed only if
    /// some text remains.
    /// </summary>
    private static ReadOnlySpan<char> WithoutLeaders(ReadOnlySpan<char> text, scoped ref bool isReply)
    {
        while (true)
        {
            text = text.TrimStart();
            var (last, behind) = (0, 0);
            while (Brackets(text[behind..]) is > 0 and var length)
            {
                (last, behind) = (behind, behind + length);
            }

            if (Reply(text[behind..]) is > 0 and var reply)
            {
                text = text[(behind + reply)..];
                isReply = true;
            }
            else
            {
                return text[(behind < text.Length ? behind : last)..];
            }
        }
    }

    /// <summary>
    /// Returns the length of a leading subj-blob, including the spaces after it, or 0 if there is none.
    /// </summary>
    private static int Brackets(ReadOnlySpan<char> text)
    {
        var end = text.StartsWith("[", StringComparison.Ordinal) ? text[1..].IndexOfAny('[', ']') + 1 : 0;
        return end > 0 && text[end] == ']' ? text.Length - text[(end + 1)..].TrimStart().Length : 0;
    }

    /// <summary>Returns the length of a leading subj-refwd, or 0 if there is none.</summary>
    private static int Reply(ReadOnlySpan<char> text)
    {
        foreach (var word in (ReadOnlySpan<string>)["re", "fwd", "fw"])
        {
            if (text.StartsWith(word, StringComparison.OrdinalIgnoreCase))
            {
                var rest = text[word.Length..].TrimStart();
                rest = rest[Brackets(rest)..];
                return rest.StartsWith(":", StringComparison.Ordinal) ? text.Length - rest.Length + 1 : 0;
            }
        }

        return 0;
    }
}
