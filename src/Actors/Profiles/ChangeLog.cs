using MailCluster.Actors.Storage;

namespace MailCluster.Actors.Profiles;

/// <summary>
/// Numbers the notices, and remembers the last one for each object. If the log no longer reaches back to a version,
/// everything counts as changed since then. So no change is missed, and the memory is bounded.
/// </summary>
internal sealed class ChangeLog
{
    /// <summary>The size of each of the two generations. An account takes two entries.</summary>
    public const int GenerationMax = 32_768;

    private static readonly Topics[] AllTopics = Enum.GetValues<Topics>();

    private readonly Lock _gate = new();
    private Dictionary<Dependency, long> _young = [];
    private Dictionary<Dependency, long> _old = [];
    private long _youngSince;
    private long _knownSince;
    private long _version;

    public long Version => Volatile.Read(ref _version);

    public void Add(Notice notice)
    {
        lock (_gate)
        {
            if (_young.Count >= GenerationMax)
            {
                _knownSince = Math.Max(_knownSince, _youngSince);
                _youngSince = _version;
                _old = _young;
                _young = [];
            }

            Volatile.Write(ref _version, _version + 1);
            if (notice.Kind == NoticeKind.All)
            {
                _knownSince = _version;
            }

            foreach (var changed in ObjectsOf(notice))
            {
                Record(changed, notice);
            }
        }
    }

    public bool HasChanged(ReadOnlySpan<Dependency> dependencies, long since)
    {
        lock (_gate)
        {
            foreach (var dependency in dependencies)
            {
                var isKnown = _young.TryGetValue(dependency, out var last) || _old.TryGetValue(dependency, out last);
                if (isKnown && last > since)
                {
                    return true;
                }
            }

            return since < _knownSince;
        }
    }

    private static IEnumerable<Dependency> ObjectsOf(Notice notice)
    {
        yield return Dependency.Any(notice.Kind);
        if (notice.Id != 0)
        {
            yield return new(notice.Kind, notice.Id, "", Topics.None);
        }

        switch (notice)
        {
            case { Name: "" }:
                break;
            case { Kind: NoticeKind.Account }:
                yield return Dependency.OfAddress(notice.Name);
                break;
            case { Kind: NoticeKind.Domain }:
                yield return Dependency.OfDomain(notice.Name);
                break;
            case { Kind: NoticeKind.Plan }:
                yield return Dependency.OfPlan(notice.Name);
                break;
        }
    }

    private void Record(Dependency changed, Notice notice)
    {
        if (notice.Topics != Topics.Groups)
        {
            _young[changed] = _version;
        }

        if (notice.Kind == NoticeKind.Account && changed != Dependency.Any(NoticeKind.Account))
        {
            // Nothing inherits from a single account, so no dependency names one of its topics.
            return;
        }

        foreach (var topic in AllTopics.Where(notice.Has))
        {
            _young[changed with { Topic = topic }] = _version;
        }
    }
}
