using System.Collections.Immutable;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;

namespace MailCluster.Actors.Mailboxes;

/// <summary>The persons who have set up a script or a reply in another user's mailbox.</summary>
/// <param name="State">The restrictions of all of them together.</param>
/// <param name="Present">Those who are still users of the tenant. They are recorded with queued mail.</param>
internal sealed record ActingPersons(AccountState State, ImmutableArray<AccountId> Present)
{
    public static readonly ActingPersons None = new(default, []);
}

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

    /// <param name="stored">Values of <see cref="Shared.Sharing.Acting.Stored"/>. None costs nothing.</param>
    /// <param name="tenant">That of the mailbox. Another tenant's switches do not apply there (invariant I9).</param>
    public async ValueTask<ActingPersons> FindPersonsAsync(ImmutableArray<AccountId> stored, TenantId tenant)
    {
        var all = ActingPersons.None;
        foreach (var id in stored)
        {
            if (id.Value < 0)
            {
                all = all with { State = all.State.With(new(-id.Value)) };
            }
            else if (await FindAsync(id.Mailbox) is { } person && person.Tenant == tenant)
            {
                all = new(all.State.With(person.State), all.Present.Add(id));
            }
        }

        return all;
    }

    public async ValueTask<bool> IsSuspendedAsync(TenantId tenant) =>
        await FindAnyDomainAsync(tenant) is { IsTenantSuspended: true };

    public async ValueTask<bool> IsLockedAsync(TenantId tenant) =>
        await FindAnyDomainAsync(tenant) is { TenantLock: not HostLock.None };

    private async ValueTask<DomainRecord?> FindAnyDomainAsync(TenantId tenant) =>
        await tenants.ListDomainsAsync(tenant, 1, CancellationToken.None) is [var domain]
            ? await directory.FindHostedAsync(domain, CancellationToken.None) : null;
}
