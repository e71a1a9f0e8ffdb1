using System.Diagnostics.Metrics;
using System.Runtime.CompilerServices;

namespace MailCluster.Actors;

/// <summary>
/// Declares an instrument's series in advance, so that they are exported as 0 before the first measurement. Otherwise a
/// rate query would miss the first event.
/// </summary>
public static class KnownSeries
{
    private static readonly ConditionalWeakTable<Instrument, List<KeyValuePair<string, object?>[]>> Known = [];

    /// <summary>
    /// Declares every combination of the tag values. If one tag's values depend on another's, call it once for each.
    /// </summary>
    public static T WithSeries<T>(this T instrument, params (string Tag, IEnumerable<string> Values)[] tags)
        where T : Instrument
    {
        IEnumerable<KeyValuePair<string, object?>[]> combinations = [[]];
        foreach (var (tag, values) in tags)
        {
            combinations = combinations.SelectMany(
                _ => values, (before, value) => (KeyValuePair<string, object?>[])[.. before, new(tag, value)]);
        }

        var known = Known.GetOrCreateValue(instrument);
        lock (known)
        {
            known.AddRange(combinations);
        }

        return instrument;
    }

    /// <param name="from">The number of series to skip because the caller already has them.</param>
    public static IReadOnlyList<KeyValuePair<string, object?>[]> Of(Instrument instrument, int from)
    {
        if (!Known.TryGetValue(instrument, out var known))
        {
            return [];
        }

        lock (known)
        {
            return known.Count == from ? [] : known[from..];
        }
    }
}
