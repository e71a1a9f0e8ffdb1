using System.Collections.Immutable;

namespace MailCluster.Shared.Sieve.Matching;

/// <summary>Lists of IMAP flags, which scripts keep in strings with spaces between the flags (RFC 5232 §2).</summary>
internal static class SieveFlags
{
    private static readonly string[] SystemFlags = ["\\Answered", "\\Deleted", "\\Draft", "\\Flagged", "\\Seen"];

    /// <summary>Returns each flag once. Flags that are invalid or that cannot be set are ignored.</summary>
    public static ImmutableArray<string> Parse(IEnumerable<string> lists) =>
    [
        .. lists.SelectMany(static list => list.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            .Where(static flag => IsAtom(flag) || SystemFlags.Contains(flag, StringComparer.OrdinalIgnoreCase))
            .Distinct(StringComparer.OrdinalIgnoreCase),
    ];

    /// <summary>Returns a system flag in its usual spelling, and a keyword unchanged.</summary>
    public static string Normalize(string flag) =>
        Array.Find(SystemFlags, known => known.Equals(flag, StringComparison.OrdinalIgnoreCase)) ?? flag;

    /// <summary>RFC 9051 §9.</summary>
    public static bool IsAtom(ReadOnlySpan<char> text) =>
        !text.IsEmpty && !text.ContainsAnyExceptInRange('!', '~') && !text.ContainsAny(AtomSpecials);

    private static ReadOnlySpan<char> AtomSpecials => "(){%*\"\\]";
}
