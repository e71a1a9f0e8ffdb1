using MailCluster.Actors.Storage;

namespace MailCluster.Frontend.Admin;

/// <summary>
/// Looks up tenants, domains and users for a caller. An object of another tenant is reported as missing (null), so that
/// the caller cannot learn that it exists.
/// </summary>
internal sealed class CallerDirectory(IDirectoryStore directory, ITenantStore tenants)
{
    public async ValueTask<TenantState?> FindTenantAsync(
        Caller caller, string name, CancellationToken cancellationToken) =>
        await tenants.FindAsync(name, cancellationToken) is { } found && caller.Manages(found.Id) ? found : null;

    public async ValueTask<DomainRecord?> FindDomainAsync(
        Caller caller, string name, CancellationToken cancellationToken) =>
        await directory.FindDomainAsync(name, cancellationToken) is { } found && caller.Manages(found.Tenant)
            ? found : null;

    public async ValueTask<AccountRecord?> FindUserAsync(
        Caller caller, string address, CancellationToken cancellationToken) =>
        MailAddressText.TrySplit(address, out var localPart, out var domain, out _)
        && await directory.FindAccountAsync(localPart, domain, cancellationToken) is { } found
        && caller.Manages(found.Tenant) ? found : null;
}
