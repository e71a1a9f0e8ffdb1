using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Accounts.Users;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Terms.Quotas;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Mailboxes;

internal sealed class MailboxOperations(
    CallerDirectory lookup, IDirectoryStore directory, MailboxQuotas quotas, SuspensionOperations suspensions)
{
    public async Task<Outcome<MailboxView>> FindAsync(
        Caller caller, string address, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ReadMailbox) is { } denied)
        {
            return denied;
        }

        if (await lookup.FindUserAsync(caller, address, cancellationToken) is not { } account)
        {
            return Refusal.NotFound("mailbox", address);
        }

        if (await directory.TotalsAsync(account.Id.Mailbox, cancellationToken) is not { } totals)
        {
            return Refusal.NotFound("mailbox", address);
        }

        if (await quotas.FindAsync(account.Id.Mailbox, cancellationToken) is not { } quota)
        {
            return Refusal.NotFound("mailbox", address);
        }

        var shared = await quotas.ShowTenantAsync(quota, cancellationToken);
        var view = new MailboxView(
            account.Address, account.Suspended, totals.Messages, totals.Octets, totals.Oldest, totals.Newest,
            quota.Limits.Storage.Value, QuotaOperations.Percent(totals.Octets, quota.Limits))
        {
            TenantLimitOctets = shared.Limit,
            TenantOctets = shared.Limit is null ? null : shared.Octets,
        };
        if (!account.Suspended)
        {
            return view;
        }

        var suspension = await suspensions.FindAsync(caller, address, cancellationToken);
        return view with { SuspendedBy = suspension.Value?.SuspendedBy };
    }
}
