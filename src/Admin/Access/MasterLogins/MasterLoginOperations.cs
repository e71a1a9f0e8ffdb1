using MailCluster.Admin.Operations;
using MailCluster.Admin.Terms.Containment;
using MailCluster.Frontend.Admin;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Admin.Access.MasterLogins;

/// <summary>Manages the users who may open the other mailboxes of their tenant with their own password.</summary>
internal sealed class MasterLoginOperations(CallerDirectory lookup, MasterLoginStore store, SetUpStore setUp)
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

            SetUpItem[] left = [];
            if (!isMaster)
            {
                left = await setUp.ListAsync(user, cancellationToken);
            }

            using var audit = caller.Audit(isMaster ? "master-login.grant" : "master-login.revoke", user);
            var change = await store.SetAsync(user, isMaster, cancellationToken);
            return caller.WarnIfDone(
                Refusal.From(change, "user", address), $"{user.Address} has set this up, and it stays",
                [.. left.OrderBy(static item => item.Targets.Length == 0)]);
        });
}
