using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Storage.Stores;

namespace MailCluster.Admin.MasterLogins;

/// <summary>Manages the users who may open the other mailboxes of their tenant with their own password.</summary>
internal sealed class MasterLoginOperations(CallerDirectory lookup, MasterLoginStore store)
{
    public Task<Outcome<Page<MasterLoginView>>> ListAsync(
        Caller caller, string name, PageRequest page, CancellationToken cancellationToken) =>
        lookup.Tenant(caller, Permission.ReadAccess, name, cancellationToken).Validate(() => page.Fault)
        .RunAsync<Page<MasterLoginView>>(async tenant => page.Of(
            await store.ListAsync(tenant.Id, page.After ?? "", page.RowsToRead, cancellationToken),
            static address => new MasterLoginView(address), static address => address));

    public Task<Refusal?> SetAsync(Caller caller, string address, bool isMaster, CancellationToken cancellationToken) =>
        lookup.User(caller, Permission.GrantMasterLogin, address, cancellationToken).RunAsync(async user =>
        {
            if (user.IsMaster == isMaster)
            {
                return null;
            }

            if (isMaster && user.IsShared)
            {
                return Refusal.Conflict(
                    "A shared mailbox cannot log in", $"{user.Address} is a shared mailbox. Choose a user.");
            }

            using var audit = caller.Audit(isMaster ? "master-login.grant" : "master-login.revoke", user);
            return Refusal.From(await store.SetAsync(user, isMaster, cancellationToken), "user", address);
        });
}
