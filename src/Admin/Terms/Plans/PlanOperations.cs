using MailCluster.Actors.Cluster;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Accounts.Provisioning;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Outbound.Pools;
using MailCluster.Admin.Terms.Switches;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Admin.Terms.Plans;

/// <summary>Manages plans, the named sets of the host's values that tenants and users refer to.</summary>
internal sealed class PlanOperations(
    CallerDirectory lookup, PlanStore store, PlanWarnings warnings, UpgradeGate gate)
{
    /// <summary>It is not a 404, which a client would take for a missing tenant or user.</summary>
    public static Refusal Unknown(string? plan) => Refusal.Invalid("The plan", $"There is no plan {plan}.");

    public async Task<Outcome<Page<PlanView>>> ListAsync(Caller caller, PageRequest page, CancellationToken cancel)
    {
        if (caller.Require(Permission.ReadHost) is { } denied)
        {
            return denied;
        }

        if (page.Fault is { } fault)
        {
            return fault;
        }

        var plans = await store.ListAsync(page.After ?? "", page.RowsToRead, cancel);
        return page.Of(plans, PlanText.View, plan => plan.Name);
    }

    public async Task<Outcome<string[]>> ListNamesAsync(Caller caller, CancellationToken cancel)
    {
        if (caller.Require(Permission.ReadHost) is { } denied)
        {
            return denied;
        }

        var names = await store.ListNamesAsync(cancel);
        return names.ToArray();
    }

    public async Task<Outcome<PlanView>> FindAsync(Caller caller, string name, CancellationToken cancel)
    {
        if (caller.Require(Permission.ReadHost) is { } denied)
        {
            return denied;
        }

        if (await FindAsync(name, isCounted: true, cancel) is not { } plan)
        {
            return Refusal.NotFound("plan", name);
        }

        return PlanText.View(plan);
    }

    /// <summary>Adds a plan, or replaces all its values. A repeat changes nothing.</summary>
    public Task<Outcome<Provisioned<PlanView>>> ReplaceAsync(
        Caller caller, string name, PlanDefinition asked, CancellationToken cancel) =>
        SetAsync(caller, name, asked, isWhole: true, cancel);

    /// <summary>Changes the values that the request names.</summary>
    public async Task<Refusal?> ChangeAsync(
        Caller caller, string name, PlanDefinition asked, CancellationToken cancel) =>
        (await SetAsync(caller, name, asked, isWhole: false, cancel)).Refusal;

    public async Task<Refusal?> RemoveAsync(Caller caller, string name, CancellationToken cancel)
    {
        if (caller.Require(Permission.ChangeHost) is { } denied)
        {
            return denied;
        }

        var found = await FindAsync(caller, name, cancel);
        if (found.Value is not { } plan)
        {
            return found.Refusal;
        }

        using var audit = caller.Audit("plan.remove", null, plan.Name);
        Record(audit, plan, null);
        var change = await store.RemoveAsync(plan.Name, cancel);
        if (change != DirectoryChange.Conflict)
        {
            return Refusal.From(change, "plan", name);
        }

        return Refusal.InUse(
            "The plan is in use",
            $"Give another plan to the tenants ({plan.Tenants}) and users ({plan.Users}) that have {plan.Name}. "
            + "Removed ones count as long as they can be restored.");
    }

    public Task<Outcome<UserPlan>> FindOfUserAsync(Caller caller, string address, CancellationToken cancel) =>
        lookup.User(caller, Permission.ReadMailbox, address, cancel)
            .SelectAsync(static user => new UserPlan(user.Plan ?? PlanText.None));

    public Task<Refusal?> AssignAsync(Caller caller, string address, string plan, CancellationToken cancel) =>
        lookup.User(caller, Permission.ChangeHost, address, cancel).RunAsync(async user =>
        {
            var name = PlanText.NameOf(plan);
            if (name != user.Plan)
            {
                if (await CheckAsync(caller, plan, cancel) is { } invalid)
                {
                    return invalid;
                }

                if (await SaveAsync(caller, user, name, cancel) is { } refusal)
                {
                    return refusal;
                }
            }

            await warnings.OfUserAsync(caller, user, cancel);
            return null;
        });

    /// <summary>Returns null if the caller can assign the plan, or if the request names none.</summary>
    public async Task<Refusal?> CheckAsync(Caller caller, string? plan, CancellationToken cancel)
    {
        if (plan is null || PlanText.NameOf(plan) is null)
        {
            return null;
        }

        if (caller.Require(Permission.ChangeHost) is { } denied)
        {
            return denied;
        }

        var found = await FindAsync(plan, isCounted: false, cancel);
        return found is null ? Unknown(plan) : null;
    }

    private static PlanView? ViewOrNull(ServicePlan? plan) => plan is null ? null : PlanText.View(plan);

    private static void Record(AuditEntry audit, PlanView? old, PlanView? now)
    {
        _ = audit.Set("name", old?.Name, now?.Name).Set("maxUsers", old?.MaxUsers, now?.MaxUsers)
            .Set("maxDomains", old?.MaxDomains, now?.MaxDomains)
            .Set("totalStorage", old?.TotalStorage, now?.TotalStorage)
            .Set("mailboxStorage", old?.MailboxStorage, now?.MailboxStorage)
            .Set("dailyDownload", old?.DailyDownload, now?.DailyDownload)
            .Set("off", old?.Off ?? [], now?.Off ?? []).Set("on", old?.On ?? [], now?.On ?? []);
        foreach (var name in PlanText.Settings.Select(static setting => setting.Name))
        {
            _ = audit.Set(name, old?.Sending.GetValueOrDefault(name), now?.Sending.GetValueOrDefault(name));
        }
    }

    private async Task<ServicePlan?> FindAsync(string text, bool isCounted, CancellationToken cancel)
    {
        if (PlanText.NameOf(text) is not { } name || !PoolOperations.IsName(name))
        {
            return null;
        }

        return await store.FindAsync(name, isCounted, cancel);
    }

    private async Task<Refusal?> SaveAsync(Caller caller, AccountRecord user, string? plan, CancellationToken cancel)
    {
        using var audit = caller.Audit("user.plan", user).Set("plan", user.Plan, plan);
        var change = await store.AssignAsync(user, plan, cancel);
        return change == DirectoryChange.Conflict ? Unknown(plan) : Refusal.From(change, "user", user.Address);
    }

    private async Task<Outcome<Provisioned<PlanView>>> SetAsync(
        Caller caller, string text, PlanDefinition asked, bool isWhole, CancellationToken cancel)
    {
        if (caller.Require(Permission.ChangeHost) is { } denied)
        {
            return denied;
        }

        var empty = new ServicePlan(PlanText.NameOf(text) ?? "", default, []);
        if (!PoolOperations.IsName(empty.Name))
        {
            return Refusal.Invalid(
                "The name",
                "Use a short name of letters, digits, \"-\", \"_\" and \".\", other than none and inherit.");
        }

        var parsed = PlanText.Apply(empty, asked);
        if (parsed.IsRefused)
        {
            return parsed.Refusal;
        }

        if (parsed.Value.Values.DailyDownload >= 0
            && await gate.FindRefusalAsync("A limit on downloads", cancel) is { } upgrading)
        {
            return Refusal.Upgrading(upgrading);
        }

        if (await SwitchOperations.RefuseUpgradingAsync(gate, asked.On, asked.Off, cancel) is { } tooEarly)
        {
            return tooEarly;
        }

        var isNew = false;
        using var audit = caller.Audit("plan.set", null, empty.Name);
        var change = await store.SetAsync(empty.Name, Apply, cancel);
        if (change == DirectoryChange.Conflict)
        {
            return Refusal.Full("Too many plans", $"There can be {PlanStore.PlansMax} plans. Remove one first.");
        }

        // The store also reports NotFound if there is no plan to change.
        var isPlanMissing = isNew && !isWhole;
        if (change == DirectoryChange.NotFound && !isPlanMissing)
        {
            return Refusal.Invalid("The pool", "The plan names a pool that does not exist. Add the pool first.");
        }

        if (change != DirectoryChange.Done)
        {
            return Refusal.NotFound("plan", text);
        }

        if (await store.FindAsync(empty.Name, isCounted: true, cancel) is not { } saved)
        {
            return Refusal.NotFound("plan", text);
        }

        await WarnAsync(caller, saved, cancel);
        return new Provisioned<PlanView>(PlanText.View(saved), isNew);

        ServicePlan? Apply(ServicePlan? old)
        {
            isNew = old is null;
            var start = isWhole ? empty : old;
            var now = start is null ? null : PlanText.Apply(start, asked).Value;
            Record(audit, ViewOrNull(old), ViewOrNull(now));
            return now;
        }
    }

    private async Task WarnAsync(Caller caller, ServicePlan saved, CancellationToken cancel)
    {
        await warnings.OfPlanAsync(caller, saved, cancel);
        if (saved.Values.Off.HasFlag(UserSwitches.Imap) && saved.Values.On.HasFlag(UserSwitches.Jmap))
        {
            caller.Warn(SwitchOperations.JmapStaysOff);
        }
    }
}
