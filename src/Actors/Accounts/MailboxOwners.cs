using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Actors.Accounts;

/// <summary>
/// Finds users and tenants by the ids that are stored with queued mail, which stay the same after a rename. All
/// methods throw <see cref="StoreUnavailableException"/>.
/// </summary>
internal sealed class MailboxOwners(AccountDirectory directory, MailboxQuotas mailboxes, ITenantStore tenants)
{
    /// <summary>Returns null if the user has been removed. A suspended user is returned.</summary>
    public async ValueTask<AccountRecord?> FindAsync(MailboxId mailbox) =>
        await mailboxes.FindAsync(mailbox, CancellationToken.None) is { Address: var address }
        && await directory.FindLoginAsync(address, CancellationToken.None) is { } account
        && account.Id.Mailbox == mailbox ? account : null;

    public async ValueTask<bool> IsSuspendedAsync(TenantId tenant) =>
        await tenants.ListDomainsAsync(tenant, 1, CancellationToken.None) is [var domain]
        && await directory.IsTenantSuspendedAsync(domain, CancellationToken.None);
}
