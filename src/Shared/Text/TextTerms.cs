using System.Collections.Immutable;

namespace MailCluster.Shared.Text;

/// <summary>
/// Computes the terms of the full-text index. A term is a case-insensitive 24-bit hash of three consecutive characters,
/// or of two in scripts without spaces between words. A text therefore has all the terms of each of its substrings.
/// Terms are stored, so any change to them needs a migration that clears the index.
/// </summary>
public static class TextTerms
{
    /// <summary>
    /// The maximum number of distinct terms per message. It limits the size of a write and keeps a PostgreSQL tsvector
    /// under 1 MiB.
    /// </summary>
    public const int Most = 32 * 1024;

    /// <summary>The only term of a text that has more than <see cref="Most"/> terms. It matches every search.</summary>
    public const int TooMany = 0;

    private const uint Greatest = (1 << 24) - 1;

    /// <summary>
    /// Scripts from this code point (CJK Radicals Supplement) upward are treated as written without spaces.
    /// </summary>
    private const char FirstWithoutBlanks = '\u2E80';

    /// <summary>Returns the distinct terms of the texts, in order of first appearance.</summary>
    public static ImmutableArray<int> Of(IEnumerable<string> texts)
    {
        var (terms, seen) = (ImmutableArray.CreateBuilder<int>(), new HashSet<int>());
        foreach (var text in texts)
        {
            var letters = text.ToUpperInvariant();
            for (var at = 0; at < letters.Length - 1; at++)
            {
                if (FirstOf(letters.AsSpan(at)) is not { } term || !seen.Add(term))
                {
                    continue;
                }

                if (terms.Count == Most)
                {
                    return [TooMany];
                }

                terms.Add(term);
            }
        }

        return terms.DrainToImmutable();
    }

    /// <summary>
    /// Returns the first term, or null if too few characters remain or one of them is a UTF-16 surrogate.
    /// </summary>
    private static int? FirstOf(ReadOnlySpan<char> letters) => letters switch
    {
        [var first, var second, ..] when char.IsSurrogate(first) || char.IsSurrogate(second) => null,
        [>= FirstWithoutBlanks and var first, >= FirstWithoutBlanks and var second, ..] => Hash(first, second, '\0'),
        [var first, var second, var third, ..] when !char.IsSurrogate(third) => Hash(first, second, third),
        _ => null,
    };

    private static int Hash(char first, char second, char third)
    {
        var hash = (((uint)first << 16) | second) * 0x9E3779B1u;
        hash = (hash ^ (hash >> 15) ^ third) * 0x85EBCA77u;
        hash = (hash ^ (hash >> 13)) * 0xC2B2AE3Du;
        return (int)((hash ^ (hash >> 16)) % Greatest) + 1;
    }
}
