namespace MailCluster.Frontend.Options;

/// <summary>Finds the configuration key that a mistyped one was meant to be.</summary>
internal static class KeySuggestion
{
    /// <summary>Two swapped letters count as two edits.</summary>
    private const int EditsMax = 2;

    /// <summary>Returns null if no key is similar.</summary>
    public static string? For(string typed, IEnumerable<string> known)
    {
        var letters = string.Concat(typed.Where(static letter => letter is not ('_' or '-' or ' '))).ToUpperInvariant();
        return known.Where(key => Math.Abs(key.Length - letters.Length) <= EditsMax)
            .Select(key => (Key: key, Edits: Distance(letters, key.ToUpperInvariant())))
            .Where(static one => one.Edits <= Math.Min(EditsMax, one.Key.Length / 2))
            .OrderBy(static one => one.Edits).FirstOrDefault().Key;
    }

    /// <summary>Returns the Levenshtein distance.</summary>
    private static int Distance(string from, string to)
    {
        var row = Enumerable.Range(0, to.Length + 1).ToArray();
        foreach (var letter in from)
        {
            var diagonal = row[0]++;
            for (var at = 1; at < row.Length; at++)
            {
                var replaced = diagonal + (letter == to[at - 1] ? 0 : 1);
                (diagonal, row[at]) = (row[at], Math.Min(replaced, Math.Min(row[at], row[at - 1]) + 1));
            }
        }

        return row[^1];
    }
}
