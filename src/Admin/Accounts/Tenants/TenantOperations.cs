using MailCluster.Actors.Storage;
using MailCluster.Admin.Accounts.References;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Terms.Plans;
using MailCluster.Admin.Terms.Usage;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Accounts;

namespace MailCluster.Admin.Accounts.Tenants;

/// <summary>Manages tenants: the customers who own domains, with their overall limits and their suspension.</summary>
internal sealed class TenantOperations(
    CallerDirectory lookup, ITenantStore tenants, ReferenceOperations references, PlanOperations plans,
    PlanWarnings warnings, DailyUsage usage)
{
    /// <summary>Returns null if the text can be the name of a tenant.</summary>
    public static Refusal? CheckName(string name) =>
        name.Trim().Length == 0 || name.Length > 255 || name.Any(char.IsControl)
            ? Refusal.Invalid("The tenant's name", "Use 1 to 255 characters and no control characters.")
            : null;

    public async Task<Outcome<Page<TenantView>>> ListAsync(
        Caller caller, PageRequest page, CancellationToken cancellationToken)
    {
        if ((caller.Require(Permission.ReadTenant) ?? page.Fault) is { } refusal)
        {
            return refusal;
        }

        if (caller.Tenant is null)
        {
            return page.Of(
                await tenants.ListAsync(page.After, page.RowsToRead, cancellationToken), View, row => row.Name);
        }

        return await lookup.FindScopeAsync(caller, null, cancellationToken) is { Value.Name: { } name }
            && await lookup.FindTenantAsync(caller, name, cancellationToken) is { } own
            ? new Page<TenantView>([View(own)], null) : new Page<TenantView>([], null);
    }

    public Task<Outcome<TenantView>> FindAsync(Caller caller, string name, CancellationToken cancellationToken) =>
        lookup.Tenant(caller, Permission.ReadTenant, name, cancellationToken).SelectAsync(View);

    public async Task<Outcome<TenantView>> AddAsync(
        Caller caller, NewTenant tenant, CancellationToken cancellationToken)
    {
        if ((caller.Require(Permission.ChangeHost) ?? CheckName(tenant.Name)) is { } refusal)
        {
            return refusal;
        }

        var asked = new TenantChange(null, tenant.TotalStorage, tenant.MaxUsers, tenant.Dmarc, tenant.SearchIndex);
        var terms = await CheckAsync(
            caller, asked with { Plan = tenant.Plan, MaxDomains = tenant.MaxDomains }, cancellationToken);
        if (terms.IsRefused)
        {
            return terms.Refusal;
        }

        if (await lookup.RefuseTerminatedAsync(caller, tenant.Name, null, cancellationToken) is { } ended)
        {
            return ended;
        }

        using var audit = caller.Audit("tenant.add", null, tenant.Name);
        Record(audit, null, terms.Value).NewTenant = tenant.Name;
        var change = await tenants.AddAsync(tenant.Name, terms.Value, cancellationToken);
        return Refusal.From(change, "tenant", tenant.Name) is { } failure
            ? failure : await FindAsync(caller, tenant.Name, cancellationToken);
    }

    public async Task<Refusal?> ChangeAsync(
        Caller caller, string name, TenantChange change, CancellationToken cancellationToken)
    {
        if ((await CheckAsync(caller, change, cancellationToken)).Refusal is { } refusal)
        {
            return refusal;
        }

        if (await tenants.FindAsync(name, cancellationToken) is not { } found)
        {
            return Refusal.NotFound("tenant", name);
        }

        if (Refusal.IfTerminated(found.Lock, found.Name) is { } ended)
        {
            return ended;
        }

        using var audit = caller.Audit("tenant.change", found.Id, found.Name);
        var done = await tenants.ChangeAsync(
            name,
            old =>
            {
                var terms = Apply(old, change).Value!;
                Record(audit, old, terms);
                return terms;
            },
            cancellationToken);
        if (done == DirectoryChange.Done && change.SearchIndex == false)
        {
            await tenants.ForgetWordsAsync(found.Id, cancellationToken);
        }

        if (done == DirectoryChange.Done)
        {
            await WarnOfPlanAsync(caller, name, change, cancellationToken);
        }

        return Refusal.From(done, "tenant", name);
    }

    /// <summary>Checks the permission and the request, and returns the terms that a new tenant would get.</summary>
    public async Task<Outcome<TenantTerms>> CheckAsync(Caller caller, TenantChange change, CancellationToken cancel)
    {
        var terms = caller.Require(Permission.ChangeHost) ?? Apply(new TenantTerms(), change);
        return terms.IsRefused ? terms : await plans.CheckAsync(caller, terms.Value.Plan, cancel) ?? terms;
    }

    /// <summary>After a request that names a plan, tells the caller what exceeds the limits.</summary>
    public async Task WarnOfPlanAsync(Caller caller, string name, TenantChange change, CancellationToken cancel)
    {
        if (change.Plan is not null && await lookup.FindTenantAsync(caller, name, cancel) is { } tenant)
        {
            await warnings.OfTenantAsync(caller, tenant, cancel);
        }
    }

    public async Task<Refusal?> RemoveAsync(Caller caller, string name, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeHost) is { } denied)
        {
            return denied;
        }

        if (await tenants.FindAsync(name, cancellationToken) is not { } found)
        {
            return Refusal.NotFound("tenant", name);
        }

        await usage.RecordAsync(found.Id, cancellationToken);
        var preview = await references.PreviewTenantAsync(caller, name, cancellationToken);
        using var audit = caller.Audit("tenant.remove", found.Id, found.Name);
        Record(audit, found.Terms, null).RemovedId = found.PermanentId;
        var change = await tenants.RemoveAsync(name, cancellationToken);
        preview.WarnIfDone(caller, change);
        if (change != DirectoryChange.Conflict)
        {
            return Refusal.From(change, "tenant", name);
        }

        var domains = await tenants.ListDomainsAsync(found.Id, NameList.RowsToRead, cancellationToken);
        return Refusal.InUse(
            "The tenant is not empty", $"{name} has domains; remove them first: {NameList.Write(domains)}.");
    }

    internal static AuditEntry Record(AuditEntry audit, TenantTerms? old, TenantTerms? now) => audit
        .Set("suspended", old?.IsSuspended, now?.IsSuspended).Set("totalOctets", old?.TotalOctets, now?.TotalOctets)
        .Set("maxUsers", old?.UsersMax, now?.UsersMax).Set("searchIndex", old?.HasSearchIndex, now?.HasSearchIndex)
        .Set("plan", old?.Plan, now?.Plan).Set("maxDomains", old?.DomainsMax, now?.DomainsMax)
        .Set("dmarc", old is null ? null : TextOf(old.Dmarc), now is null ? null : TextOf(now.Dmarc));

    internal static Outcome<TenantTerms> Apply(TenantTerms terms, TenantChange change)
    {
        terms = terms with
        {
            IsSuspended = change.Suspended ?? terms.IsSuspended,
            HasSearchIndex = change.SearchIndex ?? terms.HasSearchIndex,
            Plan = change.Plan is null ? terms.Plan : PlanText.NameOf(change.Plan),
        };
        var limits = new TenantLimits(terms.TotalOctets, terms.UsersMax, terms.DomainsMax);
        if (PlanText.Apply(ref limits, new(change.MaxUsers, change.MaxDomains, change.TotalStorage)) is { } invalid)
        {
            return invalid;
        }

        // "none" is stored only as an exception to a plan, so that a later plan applies.
        limits = terms.Plan is null ? PlanText.WithoutNone(limits) : limits;
        terms = terms with { TotalOctets = limits.Octets, UsersMax = limits.Users, DomainsMax = limits.Domains };
        if (change.Dmarc is not { } dmarc)
        {
            return terms;
        }

        return Enum.GetValues<DmarcAction>()
            .Where(action => TextOf(action).Equals(dmarc, StringComparison.OrdinalIgnoreCase)).ToArray() is [var found]
            ? terms with { Dmarc = found }
            : Refusal.Invalid("The DMARC action", "Use none, junk or refuse.");
    }

    private static TenantView View(TenantState row) => new(
        row.Name, row.Terms.IsSuspended, row.Domains, row.Limits.Octets, row.Limits.Users,
        TextOf(row.Terms.Dmarc), row.Terms.HasSearchIndex)
    {
        Locked = row.Lock == HostLock.Locked,
        Terminated = row.Lock == HostLock.Terminated,
        Plan = row.Terms.Plan,
        MaxDomains = row.Limits.Domains,
        Own = new(row.Terms.TotalOctets, row.Terms.UsersMax, row.Terms.DomainsMax),
        Id = IdentityRules.Text(row.PermanentId),
        RequiresSecondFactor = row.RequiresSecondFactor,
    };

    private static string TextOf(DmarcAction action) => action.ToString().ToLowerInvariant();
}
