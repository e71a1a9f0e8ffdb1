using System.Collections;
using MailCluster.Shared.Text;

namespace MailCluster.Storage.Postgres.FullText;

/// <summary>
/// Encodes the terms of one message for the table indexed_text. Terms are first folded into a range so small that any
/// set fits in a database page. Two terms that fold to the same value only produce more candidates.
/// </summary>
internal static class TermSet
{
    /// <summary>The number of folded terms, including <see cref="TextTerms.TooMany"/>.</summary>
    public const int Range = 61_440;

    private const int BitmapBytes = Range / 8;

    /// <summary>This byte adds 255 to the following gap.</summary>
    private const byte LongGap = byte.MaxValue;

    public static int Fold(int term) => term == TextTerms.TooMany ? term : 1 + (term % (Range - 1));

    /// <summary>Stores the gaps between the sorted terms, a byte each, or a bitmap if that is no longer.</summary>
    public static byte[] Encode(IEnumerable<int> folded)
    {
        int[] terms = [.. folded];
        Array.Sort(terms);
        var (gaps, previous) = (new List<byte>(terms.Length), 0);
        foreach (var term in terms.Distinct())
        {
            for (; term - previous >= LongGap; previous += LongGap)
            {
                gaps.Add(LongGap);
            }

            gaps.Add((byte)(term - previous));
            previous = term;
        }

        if (gaps.Count < BitmapBytes)
        {
            return [.. gaps];
        }

        var (bits, bitmap) = (new BitArray(Range), new byte[BitmapBytes]);
        Array.ForEach(terms, term => bits[term] = true);
        bits.CopyTo(bitmap, 0);
        return bitmap;
    }

    /// <summary>Returns the folded terms in ascending order.</summary>
    public static ushort[] Decode(byte[] encoded)
    {
        if (encoded.Length == BitmapBytes)
        {
            var bits = new BitArray(encoded);
            return [.. Enumerable.Range(0, Range).Where(bits.Get).Select(static term => (ushort)term)];
        }

        var terms = new ushort[encoded.Length - encoded.AsSpan().Count(LongGap)];
        var (count, term) = (0, 0);
        foreach (var gap in encoded)
        {
            term += gap;
            if (gap != LongGap)
            {
                terms[count++] = (ushort)term;
            }
        }

        return terms;
    }

    /// <summary>Returns true if the set has all the folded terms of one of the alternatives.</summary>
    public static bool MayMatch(byte[] encoded, int[][] alternatives)
    {
        if (encoded.Length == BitmapBytes)
        {
            var bits = new BitArray(encoded);
            return alternatives.Any(wanted => wanted.All(bits.Get));
        }

        var terms = Decode(encoded);
        return terms is [TextTerms.TooMany, ..]
            || alternatives.Any(wanted => wanted.All(term => Array.BinarySearch(terms, (ushort)term) >= 0));
    }
}
