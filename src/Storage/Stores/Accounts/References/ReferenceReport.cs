namespace MailCluster.Storage.Stores.Accounts.References;

/// <summary>A kind of reference, and what a change does to it.</summary>
/// <param name="Kind">The word for it in the API.</param>
/// <param name="Effect">Whole sentences.</param>
/// <param name="Follows">True if the change adapts the reference, so that nothing is left to do.</param>
internal sealed record ReferenceKind(string Kind, string Title, string Effect, bool Follows = false);

/// <summary>Collects the references that a change concerns. It counts all, and keeps the first of each kind.</summary>
/// <param name="isForHost">Only the host may learn of its own settings and of other tenants (invariant I9).</param>
internal sealed class ReferenceReport(bool isForHost)
{
    private const int NamesMax = 1000;

    private readonly OrderedDictionary<ReferenceKind, (List<string> Names, int Count)> _groups = [];

    public bool IsForHost => isForHost;

    /// <summary>The queue has no index by address, so a page that merely lists references does not search it.</summary>
    public bool SkipsQueue { get; init; }

    /// <summary>Names the holder of a reference by the address that it has after a rename.</summary>
    public bool UsesNewNames { get; init; }

    /// <summary>The alias and forwarding targets that follow.</summary>
    public int Targets { get; set; }

    /// <summary>The outbound queue entries that follow.</summary>
    public int Queued { get; set; }

    /// <summary>The <see cref="AddressScan.Mentions"/> of all changes.</summary>
    public HashSet<(long Domain, string Name, long Holder)> Mentions { get; } = [];

    /// <summary>How many members each group loses by all changes together.</summary>
    public Dictionary<long, long> Leaving { get; } = [];

    /// <summary>The kinds that need attention come first, and among them those that misdirect mail.</summary>
    public IEnumerable<(ReferenceKind Kind, List<string> Names, int Count)> Groups => _groups
        .OrderBy(static group => group.Key.Follows)
        .ThenBy(static group => group.Key.Kind is not ("alias" or "forwarding" or "script"))
        .Select(static group => (group.Key, group.Value.Names, group.Value.Count));

    /// <summary>Adds the references of another report, which all stay and have this effect.</summary>
    public void AddStaying(ReferenceReport other, string effect)
    {
        foreach (var (found, names, count) in other.Groups)
        {
            var kind = found == ScriptReferences.LeftBehind ? found : found with { Effect = effect, Follows = false };
            var (kept, before) = _groups.GetValueOrDefault(kind, ([], 0));
            _groups[kind] = ([.. kept.Concat(names).Take(NamesMax)], before + count);
        }
    }

    public void Add(ReferenceKind kind, IEnumerable<string> names)
    {
        foreach (var name in names.Distinct().Order(StringComparer.Ordinal))
        {
            var (kept, count) = _groups.GetValueOrDefault(kind, ([], 0));
            if (kept.Count < NamesMax)
            {
                kept.Add(name);
            }

            _groups[kind] = (kept, count + 1);
        }
    }
}
