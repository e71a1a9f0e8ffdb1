using MailCluster.Storage.Stores.Accounts.Ldap;

namespace MailCluster.Admin.Accounts.Ldap;

/// <summary>
/// Decides whether a sync takes away so much that the directory has probably shown only a part of itself.
/// </summary>
internal static class SyncLimits
{
    public const string DefaultText = "a tenth (5 to 500), and at most a third";

    /// <summary>Says why the steps need a confirmation. Returns null if they do not.</summary>
    /// <param name="limit">How many users, groups and aliases may go. Null means the default.</param>
    /// <param name="confirmed">The number of suspensions and removals that the administrator has accepted.</param>
    public static string? ReasonToStop(SyncPlan plan, TenantContents tenant, int? limit, int confirmed)
    {
        var steps = plan.Steps.ToLookup(static step => step.Action);
        var leavers = steps[SyncAction.Suspend].Where(static step => step.User is not { IsSuspended: true })
            .Select(static step => step.Address.ToString()).ToHashSet(StringComparer.OrdinalIgnoreCase);
        var gone = steps[SyncAction.RemoveAlias].Select(static step => step.Address).ToHashSet();
        var active = tenant.Users.Count(static user => user is { Key: not null, IsSuspended: false })
            + steps[SyncAction.Link].Count(static step => step.User is { Key: null, IsSuspended: false });
        var aliases = tenant.Aliases.Where(static alias => alias.IsFromDirectory).ToList();
        var groups = aliases.FindAll(static alias => alias.IsGroup || alias.Targets.Length > 1);

        // It is expected that a suspended user's own aliases go too.
        bool IsLost(StoredAlias alias) => gone.Contains(alias.Address) && !alias.Targets.All(leavers.Contains);
        var (lostGroups, lostAliases) = (groups.Count(IsLost), aliases.Count(IsLost));

        // The rights of a removed group do not return with its entry.
        var grantees = tenant.Groups.Count(static group => group is { Key: not null, HasRights: true });
        var lostGrantees = steps[SyncAction.RemoveGroup].Count(static step => step.Group!.Stored!.HasRights);
        return leavers.Count + gone.Count + lostGrantees <= confirmed ? null
            : leavers.Count > ShareOf(active, 1) || (leavers.Count > 0 && plan.Users == 0)
                ? $"The sync would suspend {leavers.Count} of {active} users."
            : gone.Count > (limit ?? TenthOf(aliases.Count)) || lostAliases > ShareOf(aliases.Count, 2)
                ? $"The sync would remove {gone.Count} of {aliases.Count} aliases."
            : lostGroups > ShareOf(groups.Count, 1) || (lostGroups > 0 && plan.Groups == 0 && limit is null)
                ? $"The sync would remove {lostGroups} of {groups.Count} group addresses."
            : lostGrantees > ShareOf(grantees, 1) || (lostGrantees > 0 && lostGrantees == grantees && limit is null)
                ? $"The sync would remove {lostGrantees} of {grantees} groups that have rights."
            : null;

        int ShareOf(int total, int always) => limit ?? Math.Min(TenthOf(total), Math.Max(total / 3, always));
    }

    private static int TenthOf(int total) => Math.Clamp(total / 10, 5, 500);
}
