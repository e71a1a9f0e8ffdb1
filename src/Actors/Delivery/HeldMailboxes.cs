using System.Collections.Immutable;
using MailCluster.Actors.Profiles;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;

namespace MailCluster.Actors.Delivery;

/// <summary>
/// Knows the mailboxes that take no deliveries, because they are being filled from another server and must keep its
/// UIDs. Their mail waits in the spool.
/// </summary>
internal sealed class HeldMailboxes(MailProfiles profiles)
{
    public const string Reason = "the mailbox is being moved from another server";

    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<bool> ContainsAsync(MailboxId mailbox) => IsHeld(await profiles.FindAsync(mailbox));

    /// <summary>Also returns true if the store cannot tell, because the spool asks again.</summary>
    public async ValueTask<bool> MayContainAnyAsync(ImmutableArray<MailboxId> mailboxes)
    {
        try
        {
            return (await profiles.FilterAsync(mailboxes, IsHeld)).Count > 0;
        }
        catch (StoreUnavailableException)
        {
            return true;
        }
    }

    private static bool IsHeld(AccountProfile? profile) =>
        profile is not null && !MailboxRules.Allows(MailboxAction.Deliver, profile.Terms.Levels.Move);
}
