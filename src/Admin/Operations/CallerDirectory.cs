using MailCluster.Actors.Storage;

namespace MailCluster.Admin.Operations;

/// <summary>
/// Looks up tenants, domains and users for a caller. An object of another tenant is reported as missing (null), so that
/// the caller cannot learn that it exists. A mailbox user finds only that user's own account.
/// </summary>
internal sealed class CallerDirectory(IDirectoryStore directory, ITenantStore tenants)
{
    public GuardedLookup<TenantState> Tenant(
        Caller caller, Permission permission, string name, CancellationToken cancellationToken) =>
        new(caller.Require(permission), "tenant", name, () => FindTenantAsync(caller, name, cancellationToken));

    public GuardedLookup<DomainRecord> Domain(
        Caller caller, Permission permission, string name, CancellationToken cancellationToken) =>
        new(caller.Require(permission), "domain", name, () => FindDomainAsync(caller, name, cancellationToken));

    public GuardedLookup<AccountRecord> User(
        Caller caller, Permission permission, string address, CancellationToken cancellationToken) =>
        new(caller.Require(permission), "user", address, () => FindUserAsync(caller, address, cancellationToken));

    /// <summary>Like <see cref="User"/>, but a refusal calls the object a mailbox.</summary>
    public GuardedLookup<AccountRecord> Mailbox(
        Caller caller, Permission permission, string address, CancellationToken cancellationToken) =>
        new(caller.Require(permission), "mailbox", address, () => FindUserAsync(caller, address, cancellationToken));

    public async ValueTask<TenantState?> FindTenantAsync(
        Caller caller, string name, CancellationToken cancellationToken)
    {
        if (name.Contains('\0'))
        {
            return null;
        }

        var found = await tenants.FindAsync(name, cancellationToken);
        return found is not null && caller.Manages(found.Id) ? found : null;
    }

    public async ValueTask<DomainRecord?> FindDomainAsync(
        Caller caller, string name, CancellationToken cancellationToken)
    {
        var found = await directory.FindDomainAsync(name, cancellationToken);
        return found is not null && caller.Manages(found.Tenant) ? found : null;
    }

    public async ValueTask<AccountRecord?> FindUserAsync(
        Caller caller, string address, CancellationToken cancellationToken)
    {
        if (!MailAddressText.TrySplit(address, out var localPart, out var domain, out _))
        {
            return null;
        }

        var found = await directory.FindAccountAsync(localPart, domain, cancellationToken);
        return found is not null && caller.Manages(found) ? found : null;
    }

    /// <summary>Refuses an order that names a terminated tenant or one of its domains.</summary>
    public async ValueTask<Refusal?> RefuseTerminatedAsync(
        Caller caller, string? tenant, string? domain, CancellationToken cancel)
    {
        if (tenant is not null)
        {
            var foundTenant = await FindTenantAsync(caller, tenant, cancel);
            if (Refusal.IfTerminated(foundTenant?.Lock, tenant) is { } terminated)
            {
                return terminated;
            }
        }

        if (domain is null)
        {
            return null;
        }

        var foundDomain = await FindDomainAsync(caller, domain, cancel);
        return Refusal.IfTerminated(foundDomain?.TenantLock, domain);
    }

    /// <summary>Returns each user once, or refuses the first address that is missing.</summary>
    public async ValueTask<Outcome<AccountRecord[]>> FindUsersAsync(
        Caller caller, IEnumerable<string> addresses, CancellationToken cancellationToken)
    {
        var users = new List<AccountRecord>();
        foreach (var address in addresses)
        {
            if (await FindUserAsync(caller, address, cancellationToken) is not { } user)
            {
                return Refusal.NotFound("user", address);
            }

            users.Add(user);
        }

        return users.DistinctBy(static user => user.Id).ToArray();
    }

    /// <summary>Resolves the optional tenant of a request. Without a name, it is the caller's own, if any.</summary>
    public async ValueTask<Outcome<TenantScope>> FindScopeAsync(
        Caller caller, string? name, CancellationToken cancellationToken)
    {
        if (name is not null)
        {
            var named = await FindTenantAsync(caller, name, cancellationToken);
            return named is null ? Refusal.NotFound("tenant", name) : new TenantScope(named.Id, named.Name);
        }

        if (caller.Tenant is not { } own)
        {
            return new TenantScope(null, null);
        }

        if (await directory.FindTenantAsync(own, cancellationToken) is not { } tenant)
        {
            return Refusal.Forbidden("Your tenant was removed.");
        }

        return new TenantScope(own, tenant.Name);
    }
}

/// <summary>One tenant or, if both values are null, the whole host.</summary>
internal sealed record TenantScope(Shared.TenantId? Id, string? Name);
