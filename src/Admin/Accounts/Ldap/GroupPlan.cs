using MailCluster.Admin.Sharing.Groups;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Accounts.Ldap;
using MailCluster.Storage.Stores.Sharing;

namespace MailCluster.Admin.Accounts.Ldap;

/// <summary>
/// Lists the steps that make a tenant's groups match those of its directory. A group is recognized by its permanent id,
/// so it keeps its rights when it is renamed or moved there.
/// </summary>
internal sealed class GroupPlan
{
    private readonly Dictionary<DirectoryGroup, string> _keys = new(ReferenceEqualityComparer.Instance);
    private readonly SyncWarnings _warnings;

    /// <summary>The folded names that are in use after the steps so far.</summary>
    private readonly HashSet<string?> _names;

    /// <param name="users">The users who have a mailbox, by the addresses that <paramref name="members"/> has.</param>
    /// <param name="hasAddress">Tells whether a group has an address in one of the tenant's domains.</param>
    public GroupPlan(
        DirectoryContents directory, TenantContents tenant, GroupMembers members,
        IReadOnlyDictionary<string, SyncedMember> users, Func<DirectoryGroup, bool> hasAddress)
    {
        _warnings = directory.Warnings;
        var unmatched = tenant.Groups.Where(static group => group.Key is not null)
            .DistinctBy(static group => group.Key).ToDictionary(static group => group.Key!);
        List<(DirectoryGroup Entry, StoredGroup? Stored)> entries =
        [
            .. directory.Groups.Where(static group => !group.Keys.IsEmpty)
                .OrderBy(static group => group.Name, StringComparer.Ordinal).DistinctBy(static group => group.Keys[0])
                .Select(group => (group, Match(group))),
        ];
        var kept = entries.Select(static entry => entry.Stored?.Id).ToHashSet();
        var gone = tenant.Groups.ToLookup(group => group.Key is not null && !kept.Contains(group.Id));
        _names = [.. gone[false].Select(static group => Folded.Person(group.Name))];
        if (tenant.Domains is not [var domain, ..])
        {
            return;
        }

        // A step needs a domain of the tenant for its checks and its notice.
        var anchor = new HostedAddress(domain, "");
        Steps.AddRange(gone[true].Select(group =>
            new SyncStep(SyncAction.RemoveGroup, anchor) { Group = new(group, group.Key!, group.Name) }));

        // Existing groups come first, so that a new group can have the name that another one gives up.
        foreach (var (entry, stored) in entries.OrderBy(static entry => entry.Stored is null))
        {
            var found = members.UsersOf(entry, users, GroupStore.MembersMax);
            if ((stored is not null || found is not [] || hasAddress(entry)) && Plan(entry, stored, found) is { } group)
            {
                Steps.Add(new(SyncAction.SetGroup, anchor) { Group = group });
            }
        }

        StoredGroup? Match(DirectoryGroup entry) =>
            entry.Keys.FirstOrDefault(unmatched.ContainsKey) is { } key && unmatched.Remove(key, out var stored)
                ? stored : null;
    }

    public List<SyncStep> Steps { get; } = [];

    /// <summary>Returns the id under which an entry is stored after the steps, or null if it gets no group.</summary>
    public string? KeyOf(DirectoryGroup entry) => _keys.GetValueOrDefault(entry);

    /// <param name="members">Null if some are unknown.</param>
    /// <returns>Null if nothing has to be written.</returns>
    private SyncedGroup? Plan(DirectoryGroup entry, StoredGroup? stored, List<SyncedMember>? members)
    {
        if (stored is null && _names.Count >= GroupStore.PerTenantMax)
        {
            _warnings.Add(entry.Name, $"No group was made, because a tenant can have {GroupStore.PerTenantMax}.");
            return null;
        }

        if (NameOf(entry, stored) is not { } name)
        {
            return null;
        }

        if (members is null)
        {
            _warnings.Add(entry.Name, "The group keeps its members, because they cannot all be read.");
        }
        else if (members.Count > GroupStore.MembersMax)
        {
            // Its former members would keep their rights forever.
            _warnings.Add(entry.Name, $"The group stays empty, because it has over {GroupStore.MembersMax} users.");
            members = [];
        }

        var key = _keys[entry] = entry.Keys[0];
        var hasSameMembers = members is null || (stored is not null && members.Select(static member => member.Id)
            .ToHashSet().SetEquals(stored.Members.Select(static id => (long?)id)));
        return hasSameMembers && stored?.Name == name && stored.Key == key ? null
            : new(stored, key, name, hasSameMembers ? null : members);
    }

    /// <returns>Null if a new group cannot have its name.</returns>
    private string? NameOf(DirectoryGroup entry, StoredGroup? stored)
    {
        var name = GroupText.Clean(entry.CommonName ?? "");
        if (Folded.Person(name) == Folded.Person(stored?.Name))
        {
            return name;
        }

        if (name.Length > 0 && _names.Add(Folded.Person(name)))
        {
            _ = _names.Remove(Folded.Person(stored?.Name));
            return name;
        }

        _warnings.Add(entry.Name, stored is null
            ? "The group cannot receive rights, because it has no name or another group has its name."
            : "The group keeps its name, because the new one is empty or another group has it.");
        return stored?.Name;
    }
}
