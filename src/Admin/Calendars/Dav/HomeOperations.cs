using MailCluster.Admin.Operations;
using MailCluster.Storage.Stores.Calendars;
using MailCluster.Storage.Stores.Sharing;

namespace MailCluster.Admin.Calendars.Dav;

/// <summary>Controls what the CalDAV and CardDAV homes show besides a user's own collections.</summary>
internal sealed class HomeOperations(CallerDirectory lookup, TenantBookStore books, CollectionShareStore shares)
{
    public Task<Outcome<TenantBookState>> FindTenantBookAsync(Caller caller, string name, CancellationToken cancel) =>
        lookup.Tenant(caller, Permission.ReadTenant, name, cancel).RunAsync<TenantBookState>(async tenant =>
            new TenantBookState(await books.FindLastAsync(tenant.Id, cancel) is not null));

    public Task<Refusal?> SwitchTenantBookAsync(Caller caller, string name, bool isOn, CancellationToken cancel) =>
        lookup.Tenant(caller, Permission.ChangeTenant, name, cancel).RunAsync(async tenant =>
        {
            var wasOn = await books.FindLastAsync(tenant.Id, cancel) is not null;
            using var audit = caller.Audit("tenant.address-book", tenant.Id, tenant.Name).Set("enabled", wasOn, isOn);
            return Refusal.From(await books.SwitchAsync(tenant.Id, isOn, cancel), "tenant", name);
        });

    /// <summary>Shows the shared calendars and address books again that the user has deleted in a client.</summary>
    public Task<Refusal?> UnhideAsync(Caller caller, string address, CancellationToken cancel) =>
        lookup.User(caller, Permission.ChangeMailbox, address, cancel).RunAsync(async user =>
        {
            using var audit = caller.Audit("share.unhide", user);
            await shares.UnhideAsync(user.Id, cancel);
            return null;
        });
}
