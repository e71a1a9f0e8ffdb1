using System.Collections.Immutable;
using System.Numerics;

namespace MailCluster.Shared.Mailboxes.Folders;

/// <summary>A set of keywords, each identified by its index in the mailbox's list of keyword names.</summary>
/// <param name="First">Bit n stands for keyword n, up to 62. Most mailboxes have no others.</param>
/// <param name="More">
/// The keywords from 63 on, as they are stored: four to a lowercase hex digit, the most significant bit first, without
/// trailing zeros. Null if there are none.
/// </param>
internal readonly record struct KeywordSet(long First, string? More)
{
    public const int FirstCount = FolderBook.KeywordsMost;
    public const int MoreCount = 960;

    /// <summary>The number of keywords that a mailbox can have.</summary>
    public const int Capacity = FirstCount + MoreCount;

    private const string Digits = "0123456789abcdef";

    public static readonly KeywordSet All = new(long.MaxValue, new string('f', MoreCount / 4));

    public bool IsEmpty => First == 0 && More is null;

    public static KeywordSet Of(IEnumerable<int> indexes)
    {
        var first = 0L;
        Span<byte> more = stackalloc byte[MoreCount / 4];
        foreach (var index in indexes)
        {
            if (index < FirstCount)
            {
                first |= 1L << index;
            }
            else
            {
                more[(index - FirstCount) / 4] |= (byte)(8 >> ((index - FirstCount) % 4));
            }
        }

        return new(first, ToText(more));
    }

    /// <summary>Returns those of the mailbox's keywords that are in the wanted list, ignoring case.</summary>
    public static KeywordSet Find(ImmutableArray<string> names, ImmutableArray<string> wanted)
    {
        if (wanted.IsEmpty)
        {
            return default;
        }

        var set = wanted.ToHashSet(StringComparer.OrdinalIgnoreCase);
        return Of(Enumerable.Range(0, names.Length).Where(index => set.Contains(names[index])));
    }

    public bool Contains(int index) => index < FirstCount
        ? (First >> index & 1) != 0
        : (DigitAt(More, (index - FirstCount) / 4) & (8 >> ((index - FirstCount) % 4))) != 0;

    public KeywordSet Union(KeywordSet other) => Change(default, other);

    public KeywordSet Except(KeywordSet other) => Change(other, default);

    /// <summary>Removes one set of keywords and then adds another.</summary>
    public KeywordSet Change(KeywordSet removed, KeywordSet added)
    {
        var first = (First & ~removed.First) | added.First;
        if (More is null || (removed.More is null && added.More is null))
        {
            return new(first, More ?? added.More);
        }

        Span<byte> more = stackalloc byte[Math.Max(More.Length, added.More?.Length ?? 0)];
        for (var i = 0; i < more.Length; i++)
        {
            more[i] = (byte)((DigitAt(More, i) & ~DigitAt(removed.More, i)) | DigitAt(added.More, i));
        }

        return new(first, ToText(more));
    }

    /// <summary>Returns the indexes in ascending order.</summary>
    public IEnumerable<int> Indexes()
    {
        for (var bits = First & long.MaxValue; bits != 0; bits &= bits - 1)
        {
            yield return BitOperations.TrailingZeroCount(bits);
        }

        for (var index = FirstCount; index < FirstCount + (4 * More?.Length); index++)
        {
            if (Contains(index))
            {
                yield return index;
            }
        }
    }

    /// <param name="names">The mailbox's keywords.</param>
    public ImmutableArray<string> NamesIn(ImmutableArray<string> names) =>
        IsEmpty ? [] : [.. Indexes().Where(index => index < names.Length).Select(index => names[index])];

    private static int DigitAt(string? text, int position) =>
        position < text?.Length ? Digits.IndexOf(text[position], StringComparison.Ordinal) : 0;

    private static string? ToText(ReadOnlySpan<byte> digits)
    {
        Span<char> text = stackalloc char[digits.LastIndexOfAnyExcept((byte)0) + 1];
        for (var i = 0; i < text.Length; i++)
        {
            text[i] = Digits[digits[i]];
        }

        return text.IsEmpty ? null : new string(text);
    }
}
