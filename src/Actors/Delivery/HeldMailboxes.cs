using System.Collections.Immutable;
using MailCluster.Actors.Profiles;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;

namespace MailCluster.Actors.Delivery;

/// <summary>
/// Knows the mailboxes that take no deliveries, because they are being filled from another server and must keep its
/// UIDs. Their mail waits in the spool, also while the user is removed and can be restored.
/// </summary>
internal sealed class HeldMailboxes(MailProfiles profiles)
{
    public const string Reason = "the mailbox is being moved from another server";

    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<bool> ContainsAsync(MailboxId mailbox) => IsHeld(await profiles.GetMoveAsync(mailbox));

    /// <summary>Also returns true if the store cannot tell, because the spool asks again.</summary>
    public async ValueTask<bool> MayContainAnyAsync(ImmutableArray<MailboxId> mailboxes)
    {
        try
        {
            foreach (var mailbox in await profiles.FilterAsync(mailboxes, MayBeHeld))
            {
                if (await ContainsAsync(mailbox))
                {
                    return true;
                }
            }

            return false;
        }
        catch (StoreUnavailableException)
        {
            return true;
        }
    }

    private static bool MayBeHeld(AccountProfile? profile) => profile is null || IsHeld(profile.Terms.Levels.Move);

    private static bool IsHeld(MoveState state) => !MailboxRules.Allows(MailboxAction.Deliver, state);
}
