using System.Collections.Immutable;

namespace MailCluster.Shared.Text;

/// <summary>
/// A query for the full-text index. A text can match only if it has all the <see cref="TextTerms"/> of at least one of
/// the <see cref="Alternatives"/>. Terms that would exceed a limit are dropped, which only yields more candidates.
/// </summary>
public sealed class TermQuery
{
    /// <summary>The maximum number of terms in all alternatives together. Each term costs one index lookup.</summary>
    public const int TermsMost = 256;

    public const int AlternativesMost = 64;

    /// <summary>The maximum number of terms in one alternative. More terms would barely narrow the result.</summary>
    private const int TogetherMax = 32;

    private TermQuery(IReadOnlyList<ImmutableArray<int>> alternatives)
    {
        var each = Math.Min(TogetherMax, TermsMost / Math.Max(alternatives.Count, 1));
        Alternatives = [.. alternatives.Select(terms => Thinned(terms, each))];
    }

    /// <summary>The query that matches every text.</summary>
    public static TermQuery Any { get; } = new([]);

    /// <summary>The sets of required terms. No set is empty, and <see cref="Any"/> has no sets.</summary>
    public ImmutableArray<ImmutableArray<int>> Alternatives { get; }

    public bool IsAny => Alternatives.IsEmpty;

    /// <summary>Returns the query for texts that contain <paramref name="part"/>.</summary>
    public static TermQuery Of(string part) =>
        TextTerms.Of([part]) is [not TextTerms.TooMany, ..] terms ? new([terms]) : Any;

    public TermQuery And(TermQuery other)
    {
        if (IsAny || other.IsAny)
        {
            return IsAny ? other : this;
        }

        return Alternatives.Length * other.Alternatives.Length > AlternativesMost
            ? this
            : new([.. Alternatives.SelectMany(
                _ => other.Alternatives, static (one, another) => one.Union(another).ToImmutableArray())]);
    }

    public TermQuery Or(TermQuery other)
    {
        // Drop duplicates, because clients often search for one string in several fields and in the body.
        ImmutableArray<int>[] all = [
            .. Alternatives,
            .. other.Alternatives.Where(terms => !Alternatives.Any(known => known.SequenceEqual(terms)))];
        return IsAny || other.IsAny || all.Length > AlternativesMost ? Any : new(all);
    }

    /// <summary>
    /// Picks evenly spaced terms, including the last, because similar strings often differ only at the end.
    /// </summary>
    private static ImmutableArray<int> Thinned(ImmutableArray<int> terms, int max) => terms.Length <= max
        ? terms : [.. Enumerable.Range(0, max).Select(at => terms[at * (terms.Length - 1) / (max - 1)])];
}
