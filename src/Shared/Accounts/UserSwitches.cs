using MailCluster.Shared.Sasl;

namespace MailCluster.Shared.Accounts;

/// <summary>The services that an administrator can turn off for a user. The numbers are stored.</summary>
[Flags]
internal enum UserSwitches
{
    None = 0,
    Imap = 1,
    Pop3 = 2,

    /// <summary>Logging in to an SMTP listener.</summary>
    Smtp = 4,
    Sieve = 8,
    Dav = 16,

    /// <summary>Submitted mail, invitations, automatic replies and notifications, to any recipient.</summary>
    Sending = 32,

    /// <summary>The user's forwarding, redirects and notifications to addresses outside the tenant.</summary>
    OutsideForwarding = 64,

    /// <summary>The grants on the user's folders, calendars and address books, but not memberships.</summary>
    Sharing = 128,

    /// <summary>Other users find the user in searches, lists and requests for busy times.</summary>
    Visible = 256,
    Jmap = 512,

    /// <summary>Fetching the user's old mail from another server. The host's own commands ignore it.</summary>
    Import = 1024,

    /// <summary>The switches that containment turns off.</summary>
    Services = Imap | Pop3 | Smtp | Sieve | Dav | Sending | OutsideForwarding | Jmap | Import,
    All = Services | Sharing | Visible,
}

internal static class ProtocolSwitch
{
    /// <summary>The reason in the log and the trace, if the switch is not the only obstacle.</summary>
    public const string IsOff = "this protocol is turned off for the user";

    /// <summary>Returns the refusal that replaces the answer if the user may not use the protocol, or null.</summary>
    public static SaslAnswer? Refuse(SaslAnswer answer, UserSwitches protocol) =>
        answer.FindUser() is { } user && user.SwitchedOff.HasFlag(protocol) ? answer.WithUser(null) : null;

    /// <summary>
    /// Returns whether the login must get a temporary failure, because a move has closed the mailbox. Clients then try
    /// again later, and do not ask for another password. The user can still send mail. The host's lock closes SMTP too.
    /// Only the user may learn of a lock, so SCRAM reports it after the proof.
    /// </summary>
    public static bool IsClosed(SaslAnswer answer, UserSwitches protocol)
    {
        if (answer.FindUser() is not { } user)
        {
            return false;
        }

        var isClosedByMove = user.IsClosed && protocol != UserSwitches.Smtp;
        var awaitsProof = answer is SaslAnswer.Keys;
        return isClosedByMove || (user.IsLocked && !awaitsProof);
    }

    public static UserSwitches Of(string protocol) => protocol switch
    {
        "imap" => UserSwitches.Imap,
        "pop3" => UserSwitches.Pop3,
        "smtp" => UserSwitches.Smtp,
        "sieve" => UserSwitches.Sieve,
        "jmap" => UserSwitches.Jmap,
        _ => throw new ArgumentOutOfRangeException(nameof(protocol), protocol, "The protocol has no switch."),
    };
}
