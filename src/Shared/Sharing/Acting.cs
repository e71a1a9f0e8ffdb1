using System.Collections.Immutable;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sasl;

namespace MailCluster.Shared.Sharing;

/// <summary>Why a person cannot act in a mailbox now, whatever the person's rights are.</summary>
internal enum Hindrance
{
    None,

    /// <summary>The mailbox is suspended.</summary>
    Suspended,

    /// <summary>One of the two accounts is contained, or has the service turned off.</summary>
    SwitchedOff,

    /// <summary>A move has closed the mailbox.</summary>
    Closed,

    /// <summary>The host has locked the mailbox.</summary>
    Locked,
}

/// <summary>
/// A person who acts in a mailbox: as its owner, a member, a grantee or a master user (decision 80). The default value
/// stands for an administrator.
/// </summary>
internal readonly record struct Acting(AccountId Person, AccountId Mailbox)
{
    private const UserSwitches Outbound = UserSwitches.Smtp | UserSwitches.Sending | UserSwitches.OutsideForwarding;

    /// <summary>The person's rights come from a master login.</summary>
    public bool IsMaster { get; init; }

    public bool IsAdministrator => Person == default;

    /// <summary>
    /// The value that is stored with what the person sets up. It is 0 for the owner and for an administrator. When a
    /// restricted person is removed, it becomes the negated <see cref="AccountState.Bits"/>.
    /// </summary>
    public long Stored => Person == Mailbox ? 0 : Person.Value;

    /// <summary>Returns the person in the mailbox that the login has opened.</summary>
    public static Acting Of(SaslIdentity login) =>
        new(login.Account, login.Delegation?.Account ?? login.Account)
        {
            IsMaster = login.Delegation is { IsMaster: true },
        };

    /// <summary>Returns the persons that <see cref="Stored"/> values name.</summary>
    public static ImmutableArray<AccountId> PersonsOf(params long[] stored) =>
        [.. stored.Where(static id => id != 0).Distinct().Select(static id => new AccountId(id))];

    /// <summary>
    /// Checks both accounts. The person's suspension does not count: it ends the person's sessions, but a team's
    /// filters go on when their author leaves.
    /// </summary>
    /// <param name="service">The switches that must be on, if any.</param>
    public static Hindrance Check(AccountState person, AccountState mailbox, UserSwitches service) =>
        mailbox.IsSuspended ? Hindrance.Suspended
        : mailbox.IsLocked ? Hindrance.Locked
        : IsOff(person, mailbox, service) ? Hindrance.SwitchedOff
        : mailbox.IsClosed && (service & Outbound) == 0 ? Hindrance.Closed
        : Hindrance.None;

    /// <summary>The part of <see cref="Check"/> that concerns switches, containment and the host's lock.</summary>
    public static bool IsOff(AccountState person, AccountState mailbox, UserSwitches service) =>
        person.IsContained || mailbox.IsContained || mailbox.IsLocked
        || ((person.SwitchedOff | mailbox.SwitchedOff) & service) != 0;
}
