using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Sharing;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Sharing;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Mailboxes.Jmap;

namespace MailCluster.Intake;

/// <param name="Named">The account whose name goes with the address, or null.</param>
internal sealed record SenderAddress(string Address, AccountRecord? Named);

/// <summary>
/// Finds the addresses that JMAP and webmail offer as identities. <see cref="RecipientRoutes"/> decides which of them a
/// user may use, and decides again for each message.
/// </summary>
internal sealed class SenderAddresses(
    ISqlEngine engine, MailboxOwners owners, RecipientRoutes routes, IShareStore shares)
{
    private const int SharedMailboxesMax = 50;

    private readonly IdentityStore _store = new(engine);

    /// <summary>Lists candidates besides the user's own address. Pass them to <see cref="KeepUsableAsync"/>.</summary>
    public async ValueTask<List<SenderAddress>> ListCandidatesAsync(AccountRecord owner)
    {
        var addresses = await _store.ListCandidatesAsync(owner);
        List<SenderAddress> all = [.. addresses.Select(address => new SenderAddress(address, owner))];
        foreach (var share in (await shares.ListReceivedAsync(owner.Id, null, ShareKind.Mailbox))
            .Where(static share => share.Rights.Has(AccessRights.SendAs))
            .OrderBy(static share => share.Owner.Value).Take(SharedMailboxesMax))
        {
            all.Add(new(share.OwnerAddress, await owners.FindAsync(share.Owner)));
        }

        return all;
    }

    /// <summary>The members of a shared mailbox can use its addresses, but not its grants.</summary>
    public async ValueTask<bool> MayUseAsync(AccountRecord owner, string address)
    {
        var user = new SaslIdentity(owner.Id, owner.Tenant, owner.Address);
        return await routes.IsOwnAsync(address, user, CancellationToken.None)
            && !(owner.IsShared && await routes.NeedsGrantAsync(address, user, CancellationToken.None));
    }

    public async ValueTask<List<T>> KeepUsableAsync<T>(AccountRecord owner, List<T> wanted, Func<T, string> addressOf)
    {
        // This fills the directory's cache in few round trips.
        await ReadGroup.ReadAllAsync(wanted, one => routes.NeedsGrantAsync(
            addressOf(one), new(owner.Id, owner.Tenant, owner.Address), CancellationToken.None));
        List<T> usable = [];
        foreach (var one in wanted)
        {
            if (await MayUseAsync(owner, addressOf(one)))
            {
                usable.Add(one);
            }
        }

        return usable;
    }
}
