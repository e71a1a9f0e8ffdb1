using System.Collections.Immutable;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Actors.Delivery;

/// <summary>
/// Knows the mailboxes that take no deliveries, because they are being filled from another server and must keep its
/// UIDs. Their mail waits in the spool.
/// </summary>
internal sealed class HeldMailboxes(OwnerCache held)
{
    public const string Reason = "the mailbox is being moved from another server";

    public OwnerCache Cache => held;

    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public ValueTask<bool> ContainsAsync(MailboxId mailbox) => held.ContainsAsync(mailbox.Value);

    /// <summary>Also returns true if the store cannot tell, because the spool asks again.</summary>
    public async ValueTask<bool> MayContainAnyAsync(ImmutableArray<MailboxId> mailboxes)
    {
        try
        {
            return held.MayBeUsed && (await held.FilterAsync(mailboxes.Select(static one => one.Value))).Count > 0;
        }
        catch (StoreUnavailableException)
        {
            return true;
        }
    }
}
