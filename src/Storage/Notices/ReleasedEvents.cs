using System.Collections.Immutable;
using MailCluster.Actors.Storage;

namespace MailCluster.Storage.Notices;

/// <summary>Raises the events of the public store interfaces, which have the form of old notices.</summary>
internal sealed class ReleasedEvents
{
    public ReleasedEvents(ISqlEngine engine) => engine.Noticed += Raise;

    /// <inheritdoc cref="IDirectoryStore.Noticed"/>
    public event Action<string>? Noticed;

    /// <inheritdoc cref="IDirectoryStore.Changed"/>
    public event Action<string>? DirectoryChanged;

    /// <inheritdoc cref="IQuotaStore.Changed"/>
    public event Action? LimitsChanged;

    private void Raise(ImmutableArray<Notice> notices)
    {
        foreach (var name in OldNotices.NamesOf(notices))
        {
            Noticed?.Invoke(name);
            DirectoryChanged?.Invoke(OldNotices.IsTopic(name) ? "" : name);
        }

        if (OldNotices.HasLimits(notices))
        {
            LimitsChanged?.Invoke();
        }
    }
}
