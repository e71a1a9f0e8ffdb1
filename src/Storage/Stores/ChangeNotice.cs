using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Storage.Stores;

/// <summary>Says which caches a change makes stale. The default value names none.</summary>
/// <param name="Name">The domain whose directory entries changed, a <see cref="ChangeTopic"/>, or null.</param>
/// <param name="Limits">Whether quotas or retention may have changed.</param>
internal readonly record struct ChangeNotice(string? Name, bool Limits = false)
{
    public static readonly ChangeNotice Settings = new(ChangeTopic.Settings);

    /// <summary>Further domains or topics.</summary>
    public IEnumerable<string>? Others { get; init; }

    /// <param name="tenant">Null for a setting of the host that concerns no user.</param>
    public static ChangeNotice Of(TenantId? tenant, bool limits = false) =>
        new(tenant is { } id ? ChangeTopic.Of(id) : ChangeTopic.Settings, limits);

    public static ChangeNotice Of(IEnumerable<string> names, bool limits = false) =>
        new(null, limits) { Others = names };
}
