namespace MailCluster.Shared.Sieve.Matching;

/// <summary>An ordinal search that pays for its worst case, which grows with the length of the key.</summary>
internal static class SubstringSearch
{
    /// <summary>The search uses vector instructions, which compare this many characters at once.</summary>
    private const int CharactersPerUnit = 16;

    public static int IndexOf(ReadOnlySpan<char> text, ReadOnlySpan<char> key, WorkBudget work)
    {
        var places = Math.Max(text.Length - key.Length + 1, 0);
        work.Spend((long)places * (key.Length + 1) / CharactersPerUnit);
        return text.IndexOf(key);
    }
}
