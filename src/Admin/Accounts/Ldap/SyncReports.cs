using MailCluster.Actors.Storage;
using MailCluster.Storage.Stores.Accounts.Ldap;

namespace MailCluster.Admin.Accounts.Ldap;

/// <summary>Describes the steps of a sync for reports and the audit log.</summary>
internal static class SyncReports
{
    public const int ChangesPerKind = 1000;

    /// <summary>The report of the last sync is read with the settings at every login, so it is kept short.</summary>
    private const int StoredChangesPerKind = 20;

    private const int TargetsShown = 5;

    public static SyncReport With(this SyncReport report, IEnumerable<SyncStep> steps)
    {
        var kinds = steps.ToLookup(static step => step.Action);
        return report with
        {
            Counts = new(
                kinds[SyncAction.Add].Count(), kinds[SyncAction.Link].Count(), kinds[SyncAction.Rename].Count(),
                kinds[SyncAction.Suspend].Count(), kinds[SyncAction.Resume].Count(), kinds[SyncAction.SetAlias].Count(),
                kinds[SyncAction.RemoveAlias].Count(), kinds[SyncAction.Forward].Count(),
                kinds[SyncAction.SetLogin].Count(), kinds[SyncAction.SetName].Count(),
                kinds[SyncAction.SetGroup].Count(), kinds[SyncAction.RemoveGroup].Count()),
            Changes = [.. kinds.SelectMany(static kind => kind.Take(ChangesPerKind)).Select(Describe)],
        };
    }

    public static SyncReport Shortened(this SyncReport report) => report with
    {
        Changes =
        [
            .. report.Changes.GroupBy(static change => change.Action)
                .SelectMany(static kind => kind.Take(StoredChangesPerKind)),
        ],
    };

    /// <summary>Records the values under the names that they have when an administrator changes them.</summary>
    public static void Record(AuditEntry entry, SyncStep step) => _ = step.Action switch
    {
        SyncAction.Add => entry.Set("address", null, step.Address.ToString()).Set("name", null, step.DisplayName)
            .Set("suspended", false, step.IsDisabled),
        SyncAction.Rename => entry.Set("address", step.User!.Address.ToString(), step.Address.ToString()),
        SyncAction.Suspend or SyncAction.Resume => entry.Set(
            step.User is { IsSuspendedByOthers: true } ? "suspendedByDirectory" : "suspended",
            step.Action == SyncAction.Resume, step.Action == SyncAction.Suspend),
        SyncAction.SetName or SyncAction.Link =>
            entry.Set("name", step.User?.DisplayName, step.DisplayName ?? step.User?.DisplayName),
        SyncAction.SetGroup => entry.Set("name", step.Group!.Stored?.Name, step.Group.Name),
        SyncAction.SetAlias or SyncAction.Forward => entry.Set("targets", null, step.Targets),
        _ => entry,
    };

    public static SyncChange Describe(SyncStep step)
    {
        var (action, detail) = step.Action switch
        {
            SyncAction.Add => ("add", string.Join(", ", ((string[])
            [
                step.IsDisabled ? "suspended" : step.HasNoLogin ? "without a login" : "",
                .. step.Targets.Select(static target => $"forwarded to {target}"),
            ]).Where(static part => part.Length > 0))),
            SyncAction.SetLogin => step.HasNoLogin ? ("close-login", "a shared mailbox or a room") : ("open-login", ""),
            SyncAction.Forward => ("forward", step.Targets[0]),
            SyncAction.Link => ("link", step.User!.Key is null ? "the local password is deleted" : "to a new entry"),
            SyncAction.Rename =>
                ("rename", $"was {step.User!.Address}{(step.Targets.IsEmpty ? "" : ", now an alias")}"),
            SyncAction.Resume when step.User!.IsSuspendedByOthers => ("resume", "still suspended by another party"),
            SyncAction.Suspend => ("suspend", step.IsDisabled ? "disabled in the directory" : "not in the directory"),
            SyncAction.SetName => ("set-name", step.DisplayName!),
            SyncAction.Resume => ("resume", ""),
            SyncAction.RemoveAlias => ("remove-alias", ""),
            SyncAction.RemoveGroup => ("remove-group", step.Group!.Stored!.HasRights ? "with its rights" : ""),
            SyncAction.SetGroup => ("set-group", string.Join(", ", ((string[])
            [
                step.Group!.Stored is { Name: var before } && before != step.Group.Name ? $"was {before}" : "",
                step.Group.Members is { Count: var count } ? $"members: {count}" : "",
            ]).Where(static part => part.Length > 0))),
            _ => ("set-alias", string.Join(", ", step.Targets.Take(TargetsShown))
                + (step.Targets.Length > TargetsShown ? $" and {step.Targets.Length - TargetsShown} more" : "")),
        };
        return new(action, step.Group is { } group ? $"${group.Name}" : step.Address.ToString(), detail);
    }
}
