using System.Collections.Immutable;
using System.Runtime.InteropServices;
using MailCluster.Actors.Storage;

namespace MailCluster.Actors.Diagnosis;

/// <summary>
/// Counts names that remote clients choose. When it is full, it forgets the rarer half, so the counts of frequent names
/// stay exact. It is not thread-safe.
/// </summary>
internal sealed class TopCounts(int namesMax)
{
    private Dictionary<string, long> _counts = [];

    public void Add(string name, long count = 1)
    {
        if (_counts.Count >= namesMax && !_counts.ContainsKey(name))
        {
            _counts = Top(namesMax / 2).ToDictionary(static kept => kept.Name, static kept => kept.Count);
        }

        CollectionsMarshal.GetValueRefOrAddDefault(_counts, name, out _) += count;
    }

    public ImmutableArray<NamedCount> Top(int count) =>
    [
        .. _counts.OrderByDescending(static pair => pair.Value).ThenBy(static pair => pair.Key, StringComparer.Ordinal)
            .Take(count).Select(static pair => new NamedCount(pair.Key, pair.Value)),
    ];
}
