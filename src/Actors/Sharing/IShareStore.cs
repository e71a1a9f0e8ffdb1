using System.Collections.Immutable;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sharing;

namespace MailCluster.Actors.Sharing;

/// <summary>The rights of a reader on a part of another mailbox, from all grants on that part together.</summary>
internal sealed record ReceivedShare(
    MailboxId Owner, string OwnerAddress, AccountState OwnerState, SharedPart Part, AccessRights Rights)
{
    /// <summary>Whether the part can be used now. A membership may still be closed to single protocols.</summary>
    public bool IsAvailable => Allows(Part.Kind switch
    {
        ShareKind.Mailbox => UserSwitches.None,
        ShareKind.Folder => AllowsImap ? UserSwitches.Imap : UserSwitches.Jmap,
        _ => UserSwitches.Dav,
    });

    public bool AllowsImap => Allows(UserSwitches.Imap);

    /// <summary>Checks the owner's account. The reader's session ends if the reader's own switch is off.</summary>
    public bool Allows(UserSwitches service) => Acting.Check(default, OwnerState, service) == Hindrance.None;
}

internal enum GrantOutcome
{
    Done,

    /// <summary>The owner or the folder does not exist.</summary>
    NotFound,

    /// <summary>The owner's tenant has no such user or group.</summary>
    UnknownGrantee,

    /// <summary>The grantee is the owner, whose rights cannot be changed.</summary>
    IsOwner,

    /// <summary>The grantee is a shared mailbox, which nobody logs in as.</summary>
    IsSharedMailbox,

    /// <summary>The grant would give rights to the master user who makes it.</summary>
    IsMaster,

    /// <summary>The owner or the person has the switch for sharing off.</summary>
    SharingIsOff,

    /// <summary>The tenant's users may not list each other, so they cannot share with all of them either.</summary>
    NotWithAnyone,

    TooMany,
}

/// <summary>
/// Stores who may use whose mailbox. Nothing here is cached, so every answer includes all changes that were
/// acknowledged before the call (invariant I11). No answer includes a right across tenants (invariant I9).
/// </summary>
/// <remarks>The methods throw <see cref="Storage.StoreUnavailableException"/>.</remarks>
internal interface IShareStore
{
    /// <summary>
    /// Lists what others share with a user: directly, through a group or through the tenant. The rights on a folder or
    /// collection do not include those of a membership, which has an entry of its own.
    /// </summary>
    /// <param name="owner">Null for all owners.</param>
    ValueTask<ImmutableArray<ReceivedShare>> ListReceivedAsync(
        AccountId reader, MailboxId? owner, params ShareKind[] kinds);

    /// <summary>Returns the reader's rights on one part, including those of a membership, or null for none.</summary>
    ValueTask<ReceivedShare?> FindReceivedAsync(AccountId reader, MailboxId owner, SharedPart part);

    /// <summary>Lists the grants of an owner, without those whose grantee is removed or in another tenant.</summary>
    /// <param name="part">Null for all parts.</param>
    ValueTask<ImmutableArray<Grant>> ListGrantsAsync(MailboxId owner, SharedPart? part);

    /// <summary>
    /// Returns what restricts the scripts and replies that a person has set up in a tenant, also after the person's
    /// removal. Nothing does after a move to another tenant. Returns null if the person has been erased.
    /// </summary>
    ValueTask<AccountState?> FindRestrictionsAsync(AccountId person, TenantId tenant);

    /// <summary>Changes the rights of a grantee. The grant is deleted if no right is left.</summary>
    /// <param name="identifier">As in <see cref="Grant.Identifier"/>, in any letter case.</param>
    ValueTask<GrantOutcome> ChangeAsync(
        MailboxId owner, SharedPart part, string identifier, RightsChange change, Acting by = default);
}
