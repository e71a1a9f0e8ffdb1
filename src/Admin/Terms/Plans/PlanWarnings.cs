using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Shared.Mailboxes;
using MailCluster.Storage.Stores.Terms;
using static System.FormattableString;

namespace MailCluster.Admin.Terms.Plans;

/// <summary>Tells the caller what exceeds the limits after a change. A repeated request gets the same list.</summary>
internal sealed class PlanWarnings(ExcessSearch search, PlanOverrides overrides)
{
    public async Task OfPlanAsync(Caller caller, ServicePlan plan, CancellationToken cancel)
    {
        caller.Warn(plan.Values is { MailboxOctets: >= 0 and < 1 << 20 } or { Tenant.Octets: < 1 << 20 }
            ? "The plan has less than 1 MiB for mail. A size without a unit is in bytes. For no limit, use none."
            : null);
        await OfOverridesAsync(caller, ExcessSearch.OfTenantPlan, plan.Name, cancel);
        await OfOverridesAsync(caller, ExcessSearch.OfUserPlan, plan.Name, cancel);
        await OfTenantsAsync(caller, plan.Values.Tenant, ExcessSearch.OfTenantPlan, plan.Name, cancel);
        if (plan.Values.MailboxOctets >= 0)
        {
            await OfMailboxesAsync(caller, ExcessSearch.OfTenantPlan, plan.Name, cancel);
            await OfMailboxesAsync(caller, ExcessSearch.OfUserPlan, plan.Name, cancel);
        }
    }

    /// <summary>Also names the tenant's own limits, which would make a new plan seem to have no effect.</summary>
    public async Task OfTenantAsync(Caller caller, TenantState tenant, CancellationToken cancel)
    {
        var terms = tenant.Terms;
        string?[] own =
        [
            terms.UsersMax is null ? null : "users", terms.DomainsMax is null ? null : "domains",
            terms.TotalOctets is null ? null : "total storage",
        ];
        if (terms.Plan is not null && own.OfType<string>().ToArray() is [_, ..] exceptions)
        {
            caller.Warn($"{tenant.Name} has limits of its own, which override the plan: {NameList.Write(exceptions)}. "
                + "Set them to inherit to follow the plan.");
        }

        if (terms.Plan is not null)
        {
            await OfOverridesAsync(caller, ExcessSearch.OfTenant, tenant.Id.Value, cancel);
        }

        await OfTenantsAsync(caller, tenant.Limits, ExcessSearch.OfTenant, tenant.Id.Value, cancel);
        await OfMailboxesAsync(caller, ExcessSearch.OfTenant, tenant.Id.Value, cancel);
    }

    public async Task OfUserAsync(Caller caller, AccountRecord user, CancellationToken cancel)
    {
        await OfOverridesAsync(caller, ExcessSearch.OfUser, user.Id.Value, cancel);
        await OfMailboxesAsync(caller, ExcessSearch.OfUser, user.Id.Value, cancel);
    }

    private async Task OfOverridesAsync(Caller caller, string column, object key, CancellationToken cancel)
    {
        try
        {
            if (await overrides.FindAsync(column, key, NameList.RowsToRead, cancel) is [_, ..] found)
            {
                caller.Warn($"These values override the plan: {NameList.Write([.. found.Distinct()])}. "
                    + "Set them to inherit to follow the plan.");
            }
        }
        catch (StoreUnavailableException)
        {
            caller.Warn("The change was saved, but the search for values that override the plan failed.");
        }
    }

    private Task OfMailboxesAsync(Caller caller, string column, object key, CancellationToken cancel) =>
        WarnAsync(caller, ExcessKind.Quota, "mailbox quota", column, key, cancel);

    private async Task OfTenantsAsync(
        Caller caller, TenantLimits limits, string column, object key, CancellationToken cancel)
    {
        (long? Limit, ExcessKind Kind, string Title)[] kinds =
        [
            (limits.Users, ExcessKind.Users, "user limit"), (limits.Domains, ExcessKind.Domains, "domain limit"),
            (limits.Octets, ExcessKind.Storage, "storage limit"),
        ];
        foreach (var (_, kind, title) in kinds.Where(static one => one.Limit is not null))
        {
            await WarnAsync(caller, kind, title, column, key, cancel);
        }
    }

    private async Task WarnAsync(
        Caller caller, ExcessKind kind, string title, string column, object key, CancellationToken cancel)
    {
        var isSize = kind == ExcessKind.Storage || kind == ExcessKind.Quota;
        ImmutableArray<Excess> found = [];
        try
        {
            found = await search.FindAsync(kind, column, key, NameList.RowsToRead, cancel);
        }
        catch (StoreUnavailableException)
        {
            caller.Warn($"The change was saved, but the search for what exceeds the {title} failed.");
        }

        string[] names =
            [.. from one in found where !one.IsCutOff select $"{one.Name} ({Text(one.Used)} of {Text(one.Limit)})"];
        if (names is not [])
        {
            var effect = isSize ? "new mail is refused until there is room." : "no more can be added.";
            caller.Warn($"Over the {title}: {NameList.Write(names)}. Nothing was deleted, but {effect}");
        }

        if (names.Length != found.Length)
        {
            caller.Warn(
                Invariant($"The {title} was checked only for the first {kind.CheckedMax:N0}. Others may exceed it."));
        }

        string Text(long value) => isSize ? StorageText.Size(value) : Invariant($"{value}");
    }
}
