using System.Security.Cryptography;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Domains.HostedRouting;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Remote.Signing;
using MailCluster.Shared;
using MailCluster.Storage.Stores.Domains;

namespace MailCluster.Admin.Domains.DomainClaims;

/// <summary>
/// Manages the domains that tenants ask for. A claim becomes a domain after proof by DNS or the host's approval. Until
/// then it has no effect on mail or on other tenants, and it does not show whether the name is hosted here.
/// </summary>
internal sealed class DomainClaimOperations(
    CallerDirectory lookup, DomainClaimStore claims, DomainRecords records, DomainRouter router,
    UpgradeGate gate, TimeProvider time)
{
    public static Refusal AtLimit(string tenant) =>
        Refusal.Full("Too many domains", $"{tenant} has reached its domain limit. Only the host can raise it.");

    public async Task<Outcome<Page<DomainClaimView>>> ListAsync(
        Caller caller, PageRequest page, CancellationToken cancellationToken)
    {
        if ((caller.Require(Permission.ReadTenant) ?? page.Fault) is { } refusal)
        {
            return refusal;
        }

        if (!page.TryAfterTenantAndName(out var after))
        {
            return PageRequest.InvalidAfter;
        }

        var rows = await claims.ListAsync(caller.Tenant, after, page.RowsToRead, cancellationToken);
        return page.Of(rows, View, static row => $"{row.Tenant.Value}/{row.AsciiName}");
    }

    public async Task<Outcome<DomainClaimView>> FindAsync(
        Caller caller, string name, string? tenant, CancellationToken cancellationToken)
    {
        var found = await FindClaimAsync(caller, Permission.ReadTenant, name, tenant, cancellationToken);
        return found.IsRefused ? found.Refusal : View(found.Value);
    }

    /// <summary>Repeating a claim returns the same record.</summary>
    public async Task<Outcome<DomainClaimView>> AddAsync(
        Caller caller, NewDomain domain, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeTenant) is { } denied)
        {
            return denied;
        }

        if (MailAddressText.DomainFault(domain.Name) is { } fault)
        {
            return Refusal.Invalid("The domain's name", fault);
        }

        var scope = await lookup.FindScopeAsync(caller, domain.Tenant, cancellationToken);
        if (scope.IsRefused)
        {
            return scope.Refusal;
        }

        if (scope.Value is not { Id: { } tenant, Name: not null })
        {
            return Refusal.Invalid("The tenant", "Name the tenant that claims the domain.");
        }

        var tenantName = scope.Value.Name;
        var hosted = await lookup.FindDomainAsync(caller, domain.Name, cancellationToken);
        if (hosted?.Tenant == tenant)
        {
            return Refusal.From(DirectoryChange.AlreadyExists, "domain", domain.Name)!;
        }

        if (caller.IsHost)
        {
            var refusal = await RefuseOrderAsync(caller, tenant, tenantName, domain.Name, cancellationToken);
            if (refusal is not null)
            {
                return refusal;
            }
        }

        var claim = NewClaim(tenant, tenantName, domain.Name);
        using (caller.Audit("domain.claim", tenant, domain.Name).Set("state", null, "pending"))
        {
            if (await claims.AddAsync(claim, cancellationToken) == DirectoryChange.Conflict)
            {
                return Refusal.Full(
                    "Too many pending domains",
                    $"{DomainClaimStore.PerTenantMax} are pending. Verify or remove some first.");
            }
        }

        if (caller.IsHost)
        {
            await claims.ScheduleAsync(claim, time.GetUtcNow(), cancellationToken);
        }

        return await FindAsync(caller, domain.Name, tenantName, cancellationToken);
    }

    /// <summary>Activates the domain if DNS has the claim's record.</summary>
    public async Task<Refusal?> VerifyAsync(
        Caller caller, string name, string? tenant, CancellationToken cancellationToken)
    {
        var found = await FindClaimAsync(caller, Permission.ChangeTenant, name, tenant, cancellationToken);
        if (found.Value is not { } claim)
        {
            return found.Refusal;
        }

        if (await CheckProofAsync(View(claim), cancellationToken) is { } unproven)
        {
            return unproven;
        }

        // The previous release would leave the proof to the name's next owner when it removes the domain.
        var proved = claim with { IsProved = await gate.IsOpenAsync(cancellationToken) };
        return await ActivateAsync(caller, "domain.verify", proved, cancellationToken);
    }

    /// <summary>Returns the domain if it is active, the caller manages it, and no other tenant is named.</summary>
    public async Task<DomainRecord?> FindActiveAsync(
        Caller caller, string name, string? tenant, CancellationToken cancellationToken)
    {
        var domain = await lookup.FindDomainAsync(caller, name, cancellationToken);
        if (domain is null || tenant is null)
        {
            return domain;
        }

        var named = await lookup.FindTenantAsync(caller, tenant, cancellationToken);
        return named?.Id == domain.Tenant ? domain : null;
    }

    /// <summary>
    /// Drops the refusal of a proof or an approval if the tenant has the domain by now. The host's own lookup may have
    /// activated it while a page with the button was open.
    /// </summary>
    public async Task<Refusal?> UnlessActiveAsync(
        Caller caller, string name, string? tenant, Refusal? refusal, CancellationToken cancellationToken)
    {
        if (refusal is null or { Kind: RefusalKind.Forbidden })
        {
            return refusal;
        }

        var active = await FindActiveAsync(caller, name, tenant, cancellationToken);
        return active is null ? refusal : null;
    }

    public async Task<Refusal?> ApproveAsync(
        Caller caller, string name, string? tenant, CancellationToken cancellationToken)
    {
        var found = await FindClaimAsync(caller, Permission.ChangeHost, name, tenant, cancellationToken);
        if (found.Value is not { } claim)
        {
            return found.Refusal;
        }

        return await ActivateAsync(caller, "domain.approve", claim, cancellationToken);
    }

    public async Task<Refusal?> RemoveAsync(
        Caller caller, string name, string? tenant, CancellationToken cancellationToken)
    {
        var found = await FindClaimAsync(caller, Permission.ChangeTenant, name, tenant, cancellationToken);
        if (found.Value is not { } claim)
        {
            return found.Refusal;
        }

        using var audit = caller.Audit("domain.reject", claim.Tenant, claim.Name).Set("state", "pending", null);
        return Refusal.From(await claims.RemoveAsync(claim, cancellationToken), "pending domain", name);
    }

    /// <summary>Returns the claim of a tenant that does not exist yet, to be stored with that tenant.</summary>
    public Outcome<DomainClaim> PrepareOrder(Caller caller, string tenantName, string domain)
    {
        var refusal = caller.Require(Permission.ChangeHost);
        return refusal is null ? NewClaim(default, tenantName, domain) : refusal;
    }

    public static DomainClaimView View(DomainClaim claim) => new(
        claim.Name, claim.TenantName, claim.Created, DomainClaim.ProofName(claim.AsciiName),
        DomainClaim.ProofText(claim.Proof));

    private DomainClaim NewClaim(TenantId tenant, string tenantName, string domain) =>
        new(tenant, tenantName, domain, RandomNumberGenerator.GetHexString(32, lowercase: true), time.GetUtcNow());

    /// <summary>Refuses an order of the host that no proof could activate.</summary>
    private async Task<Refusal?> RefuseOrderAsync(
        Caller caller, TenantId tenant, string tenantName, string domain, CancellationToken cancellationToken)
    {
        if (await lookup.RefuseTerminatedAsync(caller, tenantName, domain, cancellationToken) is { } ended)
        {
            return ended;
        }

        if (await lookup.FindDomainAsync(caller, domain, cancellationToken) is not null)
        {
            return Refusal.From(DirectoryChange.AlreadyExists, "domain", domain);
        }

        var hasRoom = await claims.HasRoomAsync(tenant, cancellationToken);
        return hasRoom ? null : AtLimit(tenantName);
    }

    private async Task<Refusal?> CheckProofAsync(DomainClaimView claim, CancellationToken cancellationToken) =>
        await records.HasTextAsync(claim.RecordName, claim.RecordText, cancellationToken) switch
        {
            true => null,
            false => Refusal.Conflict(
                "The proof was not found",
                $"Publish a TXT record at {claim.RecordName} with the text \"{claim.RecordText}\". A new record can "
                + "take some time to appear."),
            null => new Refusal(
                RefusalKind.Unavailable, "DNS did not answer",
                $"{claim.RecordName} could not be looked up. Try again."),
        };

    private async Task<Refusal?> ActivateAsync(
        Caller caller, string action, DomainClaim claim, CancellationToken cancellationToken)
    {
        using var audit = caller.Audit(action, claim.Tenant, claim.Name).Set("state", "pending", "active");
        var result = await claims.ActivateAsync(claim, caller.IsHost, cancellationToken);
        if (result == DirectoryChange.Done)
        {
            await router.RefreshAsync([claim.Name], cancellationToken);
        }

        if (result == DirectoryChange.AlreadyExists)
        {
            return Refusal.Taken("The domain is in use", $"{claim.Name} is already hosted here. The host can move it.");
        }

        if (result == DirectoryChange.Conflict)
        {
            return await ExplainLimitAsync(caller, claim, cancellationToken);
        }

        return Refusal.From(result, "pending domain", claim.Name);
    }

    private async Task<Refusal> ExplainLimitAsync(Caller caller, DomainClaim claim, CancellationToken cancellationToken)
    {
        var tenant = await lookup.FindTenantAsync(caller, claim.TenantName, cancellationToken);
        if (tenant is { Limits.Domains: not null })
        {
            return AtLimit(claim.TenantName);
        }

        return Refusal.Full(
            "Too many domains",
            "A tenant can activate as many domains as it may have users, and at least "
            + $"{DomainClaimStore.ActiveAllowance}. Remove a domain, or ask the host to approve {claim.Name}.");
    }

    private async Task<Outcome<DomainClaim>> FindClaimAsync(
        Caller caller, Permission permission, string name, string? tenant, CancellationToken cancellationToken)
    {
        if (caller.Require(permission) is { } denied)
        {
            return denied;
        }

        var scope = await lookup.FindScopeAsync(caller, tenant, cancellationToken);
        if (scope.IsRefused)
        {
            return scope.Refusal;
        }

        return await claims.FindAsync(scope.Value.Id, name, cancellationToken) switch
        {
            [] => Refusal.NotFound("pending domain", name),
            [var claim] => claim,
            _ => Refusal.Conflict(
                "Several tenants claim the domain", "Name the tenant (--tenant on the command line)."),
        };
    }
}
