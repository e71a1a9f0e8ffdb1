using MailCluster.Admin.Commands;
using MailCluster.Admin.Migration.Exports;
using MailCluster.Admin.Migration.Moves;
using MailCluster.Storage.Declarations;
using MailCluster.Storage.Stores.Migration.Settings;

namespace MailCluster.Import.Moves;

/// <summary>Lists the old cluster's carried and failed changes. The texts have no secrets.</summary>
internal sealed class ClusterNotes
{
    public List<string> Done { get; } = [];

    public List<string> Warnings { get; } = [];

    /// <summary>The changes that should have been carried.</summary>
    public List<string> Problems { get; } = [];
}

/// <summary>Carries the settings that were changed at the old cluster, unless they were also changed here.</summary>
internal sealed class ClusterSettings(
    AdminClient client, AdminClient source, ClusterBaseline baseline, ClusterNotes notes, CancellationToken cancel)
{
    /// <summary>The tables that are left to a later run.</summary>
    public IReadOnlyList<string> Skipped { get; init; } = [];

    /// <param name="pair">If it has no digests, the owner gets all settings of the old cluster, and no others.</param>
    /// <param name="name">The owner's name here.</param>
    /// <returns>The changes that were made.</returns>
    public async Task<List<MovedSetting>> CarryAsync(OwnerKind kind, ClusterPair pair, string name)
    {
        var there = await source.ReadSettingsAsync(kind, pair.Name, withRows: false, cancel);
        var here = await client.ReadSettingsAsync(kind, name, withRows: false, cancel);
        notes.Warnings.AddRange(there.LeftOut.Where(_ => kind != OwnerKind.User || pair.Digests is null)
            .Select(text => $"This stays at the old cluster for {name}: {text}."));
        var known = pair.Digests ??= here.Settings.ToDictionary(static one => one.Id, static one => one.Digest);

        // Secrets leave the old cluster only if something has to be written.
        var changes = Plan(kind, name, there, here, known);
        if (changes.Exists(static one => one.Digest is not null))
        {
            there = await source.ReadSettingsAsync(kind, pair.Name, withRows: true, cancel);
            changes = Plan(kind, name, there, here, known);
        }

        List<MovedSetting> made = [];
        foreach (var some in changes.Where(one => MayGrant(kind, name, one)).Chunk(SettingChanges.CountMax))
        {
            var request = new SettingChanges(
                [.. some.Select(one => one with { Digest = known.GetValueOrDefault(one.Id) })], baseline.IsTrusted);
            var view = await client.PostAsync(
                MovedDataClient.PathOf(kind, name), request, MovedDataJson.Default.SettingChanges,
                ExportJson.Default.SettingsImportView, cancel);
            foreach (var (change, note) in some.Zip(view.Notes))
            {
                if (note.Problem is not null)
                {
                    notes.Problems.Add($"{change.Name} of {name}: {note.Problem}.");
                    continue;
                }

                notes.Done.Add($"{(change.Digest is null ? "Removed" : "Updated")}: {change.Name} of {name}.");
                known[change.Id] = change.Digest;
                made.Add(change);
            }
        }

        return made;
    }

    /// <summary>Removals come first and in reverse, because a setting may depend on those before it.</summary>
    /// <returns>The values of the old cluster. A removal has no digest.</returns>
    private List<MovedSetting> Plan(
        OwnerKind kind, string name, MovedSettings there, MovedSettings here, Dictionary<string, string?> known)
    {
        var own = here.Settings.ToDictionary(static one => one.Id, static one => one.Digest);
        var listed = there.Settings.Select(static one => one.Id).ToHashSet();
        known.Keys.Except(listed).Except(own.Keys).ToList().ForEach(id => known.Remove(id));
        var isShared = kind == OwnerKind.Tenant && baseline.SharesTenant;
        List<MovedSetting> changes = [];
        foreach (var wanted in here.Settings.Where(one => !listed.Contains(one.Id)).Reverse()
            .Select(static one => one with { Digest = null }).Concat(there.Settings)
            .Where(one => !Skipped.Contains(one.Table)))
        {
            var (present, last) = (own.GetValueOrDefault(wanted.Id), known.GetValueOrDefault(wanted.Id));
            if (isShared && (wanted.Table != ClusterBaseline.GroupTable || (last is null && present is not null)))
            {
                notes.Warnings.AddRange(wanted.Digest is null ? []
                    : [$"{wanted.Name} of {name} is left out, because the tenant has other domains here."]);
            }
            else if (present == wanted.Digest)
            {
                known[wanted.Id] = present;
            }
            else if (present == last || (last is null && wanted.Key == DeclaredColumn.PermanentIdName))
            {
                // A tenant that was added before the import has drawn an id, which is no change by anybody.
                known[wanted.Id] = present;
                changes.Add(wanted);
            }
            else if (wanted.Digest != last)
            {
                notes.Warnings.Add($"{wanted.Name} of {name} was changed on both clusters. The change here stays.");
            }
        }

        return changes;
    }

    /// <summary>As in an import, a right must not reach the users of a tenant's other domains.</summary>
    private bool MayGrant(OwnerKind kind, string name, MovedSetting change)
    {
        if (!baseline.SharesTenant || kind == OwnerKind.Tenant || change.TableFor(kind)?.Table is not { } table
            || !change.Rows.Any(row => table.CoversTenant?.Invoke(row) == true
                || (table.GroupOf?.Invoke(row) is { } group && !baseline.HasGroup(group))))
        {
            return true;
        }

        notes.Problems.Add($"{change.Name} of {name}: it would include the users of the tenant's other domains.");
        return false;
    }
}
