namespace MailCluster.Shared.Imap;

/// <summary>What a conversation is about: its subject without "Re:", "Fwd:" and lists' names (RFC 5256 §2.1).</summary>
public static class BaseSubject
{
    /// <param name="subject">Decoded and unfolded.</param>
    public static string Of(string subject) => Of(subject, out _);

    /// <param name="isReply">It was marked as a reply or as forwarded.</param>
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

    /// <summary>"Re:" and its kind with what stands in brackets before it; then brackets, if text remains.</summary>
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

    /// <summary>Letters of a subj-blob, with the blanks behind it; 0: there is none.</summary>
    private static int Brackets(ReadOnlySpan<char> text)
    {
        var end = text.StartsWith("[", StringComparison.Ordinal) ? text[1..].IndexOfAny('[', ']') + 1 : 0;
        return end > 0 && text[end] == ']' ? text.Length - text[(end + 1)..].TrimStart().Length : 0;
    }

    /// <summary>Letters of a subj-refwd; 0: there is none.</summary>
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
