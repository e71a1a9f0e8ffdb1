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
    private const int NameLengthMax = 255;

    /// <summary>Returns null if the text can be the name of a tenant.</summary>
    public static Refusal? CheckName(string name) =>
        name.Trim().Length == 0 || name.Length > NameLengthMax || name.Any(char.IsControl)
            ? Refusal.Invalid("The tenant's name", $"Use 1 to {NameLengthMax} characters and no control characters.")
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
            var rows = await tenants.ListAsync(page.After, page.RowsToRead, cancellationToken);
            return page.Of(rows, View, row => row.Name);
        }

        var scope = await lookup.FindScopeAsync(caller, null, cancellationToken);
        if (scope.Value?.Name is not { } name)
        {
            return new Page<TenantView>([], null);
        }

        var own = await lookup.FindTenantAsync(caller, name, cancellationToken);
        return new Page<TenantView>(own is null ? [] : [View(own)], null);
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

        var asked = new TenantChange(null, tenant.TotalStorage, tenant.MaxUsers, tenant.Dmarc, tenant.SearchIndex)
        {
            Plan = tenant.Plan,
            MaxDomains = tenant.MaxDomains,
        };
        var terms = await CheckAsync(caller, asked, cancellationToken);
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
        if (Refusal.From(change, "tenant", tenant.Name) is { } failure)
        {
            return failure;
        }

        return await FindAsync(caller, tenant.Name, cancellationToken);
    }

    public async Task<Refusal?> ChangeAsync(
        Caller caller, string name, TenantChange change, CancellationToken cancellationToken)
    {
        var check = await CheckAsync(caller, change, cancellationToken);
        if (check.IsRefused)
        {
            return check.Refusal;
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
        var result = await tenants.ChangeAsync(name, ApplyAndRecord, cancellationToken);
        if (Refusal.From(result, "tenant", name) is { } failure)
        {
            return failure;
        }

        if (change.SearchIndex == false)
        {
            await tenants.ForgetWordsAsync(found.Id, cancellationToken);
        }

        await WarnOfPlanAsync(caller, name, change, cancellationToken);
        return null;

        TenantTerms ApplyAndRecord(TenantTerms old)
        {
            var terms = Apply(old, change).Value!;
            Record(audit, old, terms);
            return terms;
        }
    }

    /// <summary>Checks the permission and the request, and returns the terms that a new tenant would get.</summary>
    public async Task<Outcome<TenantTerms>> CheckAsync(Caller caller, TenantChange change, CancellationToken cancel)
    {
        if (caller.Require(Permission.ChangeHost) is { } denied)
        {
            return denied;
        }

        var terms = Apply(new TenantTerms(), change);
        if (terms.IsRefused)
        {
            return terms;
        }

        if (await plans.CheckAsync(caller, terms.Value.Plan, cancel) is { } invalidPlan)
        {
            return invalidPlan;
        }

        return terms;
    }

    /// <summary>After a request that names a plan, tells the caller what exceeds the limits.</summary>
    public async Task WarnOfPlanAsync(Caller caller, string name, TenantChange change, CancellationToken cancel)
    {
        if (change.Plan is null)
        {
            return;
        }

        if (await lookup.FindTenantAsync(caller, name, cancel) is { } tenant)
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
        if (terms.Plan is null)
        {
            limits = PlanText.WithoutNone(limits);
        }

        terms = terms with { TotalOctets = limits.Octets, UsersMax = limits.Users, DomainsMax = limits.Domains };
        if (change.Dmarc is not { } dmarc)
        {
            return terms;
        }

        foreach (var action in Enum.GetValues<DmarcAction>())
        {
            if (TextOf(action).Equals(dmarc, StringComparison.OrdinalIgnoreCase))
            {
                return terms with { Dmarc = action };
            }
        }

        return Refusal.Invalid("The DMARC action", "Use none, junk or refuse.");
    }

    private static TenantView View(TenantState row) => new(
        row.Name, row.Terms.IsSuspended, row.Domains, row.Limits.Octets, row.Limits.Users,
        TextOf(row.Terms.Dmarc), row.Terms.HasSearchIndex)
    {
        Locked = row.Lock == HostLock.Locked,
        Terminated = row.Lock == HostLock.Terminated,
        Plan = row.Terms.Plan,
        MaxDomains = row.Limits.Domains,
        Inherited = InheritedLimits.Of(row),
        Own = new(row.Terms.TotalOctets, row.Terms.UsersMax, row.Terms.DomainsMax),
        Id = IdentityRules.Text(row.PermanentId),
        RequiresSecondFactor = row.RequiresSecondFactor,
    };

    private static string TextOf(DmarcAction action) => action.ToString().ToLowerInvariant();
}
