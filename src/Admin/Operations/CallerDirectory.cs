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
        Caller caller, string name, CancellationToken cancellationToken) =>
        !name.Contains('\0') && await tenants.FindAsync(name, cancellationToken) is { } found
        && caller.Manages(found.Id) ? found : null;

    public async ValueTask<DomainRecord?> FindDomainAsync(
        Caller caller, string name, CancellationToken cancellationToken) =>
        await directory.FindDomainAsync(name, cancellationToken) is { } found && caller.Manages(found.Tenant)
            ? found : null;

    public async ValueTask<AccountRecord?> FindUserAsync(
        Caller caller, string address, CancellationToken cancellationToken) =>
        MailAddressText.TrySplit(address, out var localPart, out var domain, out _)
        && await directory.FindAccountAsync(localPart, domain, cancellationToken) is { } found
        && caller.Manages(found) ? found : null;

    /// <summary>Refuses an order that names a terminated tenant or one of its domains.</summary>
    public async ValueTask<Refusal?> RefuseTerminatedAsync(
        Caller caller, string? tenant, string? domain, CancellationToken cancel) =>
        (tenant is null ? null
            : Refusal.IfTerminated((await FindTenantAsync(caller, tenant, cancel))?.Lock, tenant))
        ?? (domain is null ? null : Refusal.IfTerminated(
            (await FindDomainAsync(caller, domain, cancel))?.TenantLock, domain));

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
            return await FindTenantAsync(caller, name, cancellationToken) is { } found
                ? new TenantScope(found.Id, found.Name) : Refusal.NotFound("tenant", name);
        }

        return caller.Tenant is not { } own ? new TenantScope(null, null)
            : await directory.FindTenantAsync(own, cancellationToken) is { } tenant ? new TenantScope(own, tenant.Name)
            : Refusal.Forbidden("Your tenant was removed.");
    }
}

/// <summary>One tenant or, if both values are null, the whole host.</summary>
internal sealed record TenantScope(Shared.TenantId? Id, string? Name);
