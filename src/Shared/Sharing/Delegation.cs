using MailCluster.Shared.Accounts;

namespace MailCluster.Shared.Sharing;

/// <summary>Another mailbox that a person has opened at the login, with the own credentials.</summary>
/// <param name="Rights">The rights on the whole mailbox at the time of the login.</param>
/// <param name="IsMaster">The rights come from a master login, not from a membership.</param>
internal sealed record Delegation(AccountId Account, string Address, AccessRights Rights, bool IsMaster)
{
    /// <summary>Decides whether a person may open another mailbox by a protocol, and with which rights.</summary>
    /// <param name="mailbox">Null if there is no such account.</param>
    /// <param name="membership">The person's rights as a member of the mailbox.</param>
    /// <param name="protocol">A protocol, or Sending for the use of the mailbox's addresses from any login.</param>
    public static DelegationVerdict Decide(
        TenantId tenant, AccountState person, bool isMaster, WantedMailbox? mailbox, AccessRights membership,
        UserSwitches protocol)
    {
        // The tenant's administrators read the reason, so it must not reveal the users of another tenant.
        if (mailbox is null || mailbox.Tenant != tenant)
        {
            return new("the tenant has no such mailbox");
        }

        var sends = protocol is UserSwitches.Smtp or UserSwitches.Sending;
        var asMaster = isMaster && !sends;
        var rights = asMaster ? AccessRights.Owner : membership;
        var hindrance = Acting.Check(person, mailbox.State, protocol);
        var refusal = hindrance switch
        {
            _ when rights == AccessRights.None =>
                isMaster ? "a master login cannot send mail" : "the user is not a member of that mailbox",
            Hindrance.Suspended => "that mailbox is suspended",
            Hindrance.SwitchedOff => "this protocol is turned off for that mailbox",
            _ => asMaster ? null : FindMissingRight(rights, protocol),
        };
        return refusal is not null ? new(refusal)
            : hindrance == Hindrance.Closed ? new("a move has closed that mailbox") { IsTemporary = true }
            : hindrance == Hindrance.Locked ? new("the host has locked that mailbox") { IsTemporary = true }
            : new(null) { Granted = new(mailbox.Account, mailbox.Address, rights, asMaster) };
    }

    /// <summary>A filter can redirect and reply in the mailbox's name, so ManageSieve also needs SendAs.</summary>
    public static string? FindMissingRight(AccessRights rights, UserSwitches protocol) => protocol switch
    {
        UserSwitches.Smtp or UserSwitches.Sending =>
            rights.Has(AccessRights.SendAs) ? null : "the member may not send as that mailbox",
        UserSwitches.Sieve => rights.Has(AccessRights.Member | AccessRights.SendAs)
            ? null : "the filters of that mailbox need the rights to write and to send",
        _ => rights.Has(AccessRights.Reader) ? null : "the member may not read that mailbox",
    };
}

/// <summary>The state of an account that somebody else wants to open.</summary>
internal sealed record WantedMailbox(AccountId Account, TenantId Tenant, string Address, AccountState State);

/// <param name="Refusal">The reason for the log and the trace, or null. The client never sees it.</param>
internal sealed record DelegationVerdict(string? Refusal)
{
    /// <summary>Null after a refusal, and if the mailbox is the person's own.</summary>
    public Delegation? Granted { get; init; }

    /// <summary>The client should try again later, and not ask for another password.</summary>
    public bool IsTemporary { get; init; }
}
