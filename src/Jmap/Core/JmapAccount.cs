using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sharing;

namespace MailCluster.Jmap.Core;

/// <summary>A mailbox that the caller may use, as the session lists it (RFC 8620 §1.6.2).</summary>
/// <param name="Rights">The rights on the whole mailbox: the owner's or a member's. None for shared folders.</param>
/// <param name="AnyRights">The rights that the caller has on at least one folder.</param>
/// <param name="SwitchedOff">The switches that are off for the caller or for the mailbox.</param>
internal sealed record JmapAccount(
    MailboxId Mailbox, string Address, bool IsPersonal, AccessRights Rights, AccessRights AnyRights,
    UserSwitches SwitchedOff)
{
    public string Id { get; } = Ids.Of(Mailbox);

    public bool IsReadOnly => !AnyRights.HasAny(~(AccessRights.Reader | AccessRights.Post | AccessRights.Administer));
}
