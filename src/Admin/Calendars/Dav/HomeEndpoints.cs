using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Calendars.Dav;

/// <summary>The routes of <see cref="HomeOperations"/>.</summary>
internal static class HomeEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        admin.Tagged("Tenants").MapGet("/tenants/{name}/address-book",
                (string name, Caller caller, HomeOperations homes, CancellationToken cancel) =>
                    homes.FindTenantBookAsync(caller, name, cancel).OkAsync())
            .Describe("getTenantAddressBook", "Shows whether a tenant has the address book of its users", 404);
        admin.Tagged("Tenants").MapPut("/tenants/{name}/address-book",
                (string name, TenantBookState state, Caller caller, HomeOperations homes, CancellationToken cancel) =>
                    homes.SwitchTenantBookAsync(caller, name, state.Enabled, cancel).NoContentAsync())
            .Describe("setTenantAddressBook", "Turns the address book of a tenant's users on or off", 404);
        admin.Tagged("Users").MapDelete("/users/{address}/hidden-collections",
                (string address, Caller caller, HomeOperations homes, CancellationToken cancel) =>
                    homes.UnhideAsync(caller, address, cancel).NoContentAsync())
            .Describe("unhideCollections", "Shows the shared calendars and address books that a user has hidden", 404);
    }
}
