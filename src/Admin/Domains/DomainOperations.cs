using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Accounts.References;
using MailCluster.Admin.Accounts.Tenants;
using MailCluster.Admin.Domains.DomainClaims;
using MailCluster.Admin.Domains.HostedRouting;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Terms.Usage;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Accounts;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Admin.Domains;

internal sealed class DomainOperations(
    CallerDirectory lookup, IDirectoryStore directory, ITenantStore tenants, ISigningKeyStore keys,
    IQuotaStore quotas, DomainClaimOperations claims, ISqlEngine engine, ReferenceOperations references,
    DailyUsage usage, HostLockStore locks, DomainRouter router)
{
    public async Task<Outcome<Page<DomainView>>> ListAsync(
        Caller caller, PageRequest page, CancellationToken cancellationToken)
    {
        if ((caller.Require(Permission.ReadTenant) ?? page.Fault) is { } refusal)
        {
            return refusal;
        }

        var rows = await ListRowsAsync(caller, page, cancellationToken);
        var views = new Dictionary<string, DomainView>(rows.Length);
        foreach (var row in rows)
        {
            views[row.Name] = await ViewAsync(row, cancellationToken);
        }

        return page.Of(rows, row => views[row.Name], row => row.Name);
    }

    public async Task<Outcome<DomainView>> FindAsync(Caller caller, string name, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ReadTenant) is { } denied)
        {
            return denied;
        }

        if (await lookup.FindDomainAsync(caller, name, cancellationToken) is { } found)
        {
            return await ViewAsync(found, cancellationToken);
        }

        if (caller.Tenant is not null)
        {
            var claim = await claims.FindAsync(caller, name, null, cancellationToken);
            if (!claim.IsRefused)
            {
                return Pending(claim.Value);
            }
        }

        return Refusal.NotFound("domain", name);
    }

    /// <summary>
    /// Creates the tenant if it does not exist, and says so in the result. A tenant's own request only creates a claim.
    /// </summary>
    public async Task<Outcome<DomainView>> AddAsync(
        Caller caller, NewDomain domain, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeTenant) is { } denied)
        {
            return denied;
        }

        if (!caller.IsHost || domain.RequireProof)
        {
            var claim = await claims.AddAsync(caller, domain, cancellationToken);
            return claim.IsRefused ? claim.Refusal : Pending(claim.Value);
        }

        if (MailAddressText.DomainFault(domain.Name) is { } fault)
        {
            return Refusal.Invalid("The domain's name", fault);
        }

        if (domain.Tenant is not null && TenantOperations.CheckName(domain.Tenant) is { } invalid)
        {
            return invalid;
        }

        var tenant = domain.Tenant ?? domain.Name;
        if (await lookup.RefuseTerminatedAsync(caller, tenant, domain.Name, cancellationToken) is { } ended)
        {
            return ended;
        }

        var isNewTenant = await tenants.FindAsync(tenant, cancellationToken) is null;
        using var audit = caller.Audit("domain.add", null, domain.Name).Set("tenant", null, tenant);
        audit.NewTenant = tenant;
        var change = await directory.AddDomainAsync(tenant, domain.Name, cancellationToken);
        if (Refusal.From(change, "domain", domain.Name) is { } refusal)
        {
            return change == DirectoryChange.Conflict ? DomainClaimOperations.AtLimit(tenant) : refusal;
        }

        await router.RefreshAsync([domain.Name], cancellationToken);
        var view = new DomainView(domain.Name, tenant);
        if (await directory.FindDomainAsync(domain.Name, cancellationToken) is { } added)
        {
            view = await ViewAsync(added, cancellationToken);
        }

        return view with { CreatedTenant = isNewTenant ? view.Tenant : null };
    }

    /// <param name="withContents">Also removes the domain's users, mail, aliases and DKIM keys.</param>
    public async Task<Refusal?> RemoveAsync(
        Caller caller, string name, bool withContents, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeTenant) is { } denied)
        {
            return denied;
        }

        if (await lookup.FindDomainAsync(caller, name, cancellationToken) is not { } domain)
        {
            if (caller.IsHost)
            {
                return Refusal.NotFound("domain", name);
            }

            return await claims.RemoveAsync(caller, name, null, cancellationToken);
        }

        if (await RequireMayRemoveAsync(caller, domain, cancellationToken) is { } refusal)
        {
            return refusal;
        }

        if (!withContents)
        {
            var contents = await ContentsAsync(domain, cancellationToken);
            if (!contents.IsEmpty)
            {
                return Refusal.InUse(
                    "The domain is not empty",
                    $"{name} has {contents.Describe()}. To remove these with the domain, pass withUsers=true "
                    + "(--with-users on the command line).");
            }
        }

        await usage.RecordAsync(domain.Tenant, cancellationToken);
        var preview = await references.PreviewDomainAsync(caller, name, skipsQueue: false, cancellationToken);
        using var audit = caller.Audit("domain.remove", domain).Set("withUsers", null, withContents);
        var change = await directory.RemoveDomainAsync(name, withContents, cancellationToken);
        preview.WarnIfDone(caller, change);
        return Refusal.From(change, "domain", name, $"{name} has users; withUsers=true removes them with their mail.");
    }

    private static DomainView Pending(DomainClaimView claim) => new(claim.Name, claim.Tenant) { Pending = claim };

    private async Task<ImmutableArray<DomainRecord>> ListRowsAsync(
        Caller caller, PageRequest page, CancellationToken cancellationToken)
    {
        if (caller.Tenant is { } own)
        {
            return await engine.ReadAsync(
                session => session.ListDomainsAsync(own, page.After ?? "", page.RowsToRead), cancellationToken);
        }

        return await directory.ListDomainsAsync(page.After, page.RowsToRead, cancellationToken);
    }

    private async Task<Refusal?> RequireMayRemoveAsync(
        Caller caller, DomainRecord domain, CancellationToken cancellationToken)
    {
        if (caller.IsHost)
        {
            return caller.RequireOther(domain);
        }

        // Removing the domain and adding it again would lift its limits.
        var limits = await quotas.FindAsync(new LimitTarget.Domain(domain.Name), cancellationToken);
        if (limits is { Domain: { StorageOctets: > MailboxLimits.None } or { RetentionDays: > MailboxLimits.None } })
        {
            return Refusal.Forbidden($"{domain.Name} has its own limits, so only the host can remove it.");
        }

        var locked = await locks.FindLockedUserAsync(domain.Id, cancellationToken);
        return caller.RequireOther(domain) ?? caller.RequireUnlocked(locked);
    }

    /// <summary>Lists the domain's contents, reading only as many names as an error message shows.</summary>
    private async Task<DomainContents> ContentsAsync(DomainRecord domain, CancellationToken cancellationToken)
    {
        var users = await directory.ListAccountsAsync(domain.Name, null, NameList.RowsToRead + 1, cancellationToken);
        var aliases = await directory.ListAliasesAsync(domain.Name, null, NameList.RowsToRead, cancellationToken);
        var signingKeys = await keys.ListAsync(DomainName.ToAscii(domain.Name), cancellationToken);
        var postmaster = await directory.FindAccountAsync(AddressName.Postmaster, domain.Name, cancellationToken);
        long messages = 0;
        if (postmaster is not null)
        {
            var totals = await directory.TotalsAsync(postmaster.Id.Mailbox, cancellationToken);
            messages = totals?.Messages ?? 0;
        }

        return new(
            [.. users.Select(static user => user.Address).Where(static user => !DomainContents.IsPostmaster(user))],
            [.. aliases.Select(static alias => $"{alias.LocalPart}@{alias.DomainName}")],
            [.. signingKeys.Select(static key => key.Selector)],
            messages);
    }

    private async ValueTask<DomainView> ViewAsync(DomainRecord row, CancellationToken cancellationToken)
    {
        var tenant = await directory.FindTenantAsync(row.Tenant, cancellationToken);
        return new(row.Name, tenant?.Name ?? "");
    }
}
