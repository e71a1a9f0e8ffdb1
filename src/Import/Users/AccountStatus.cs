using System.Globalization;

namespace MailCluster.Import.Users;

/// <summary>Reads the columns in which other systems say that an account is disabled.</summary>
internal static class AccountStatus
{
    /// <summary>Columns in which true means enabled. The last three are from iRedMail.</summary>
    private static readonly string[] Enabling =
    [
        "active", "enabled", "enable", "isactive", "isenabled", "activated", "accountenabled", "loginenabled",
        "accountactive", "mailboxenabled", "loginallowed", "allowlogin", "canlogin", "signinallowed", "aktiv",
        "enableimap", "enablepop3", "enablesmtp",
    ];

    private static readonly string[] Disabling =
    [
        "disabled", "isdisabled", "accountdisabled", "inactive", "isinactivemailbox", "suspended", "issuspended",
        "suspendedlogin", "suspendedincoming", "locked", "islocked", "accountlocked", "blocked", "blockcredential",
        "deactivated", "isdeactivated", "logindisabled", "accountsuspended", "isblocked", "banned", "gesperrt",
        "signinblocked", "deleted", "isdeleted", "nologin", "disableimap", "disablepop3", "disablesmtp",
    ];

    private static readonly string[] Described =
    [
        "status", "accountstatus", "userstatus", "mailboxstatus", "signinstatus", "zimbraaccountstatus",
        "exchangeuseraccountcontrol", "state",
    ];

    /// <summary>Columns that hold the time at which the account was disabled, and are otherwise empty.</summary>
    private static readonly string[] Dated = ["disabledat", "suspendedat", "deactivatedat", "deletedat"];

    public static readonly string[] Columns =
        [.. Enabling, .. Disabling, .. Described, .. Dated, "useraccountcontrol"];

    /// <summary>Returns true if the value disables the account, and null if it is not understood.</summary>
    public static bool? IsDisabled(string column, string value)
    {
        if (column == "useraccountcontrol")
        {
            // Active Directory: bit 0x2 is ACCOUNTDISABLE.
            return int.TryParse(value, CultureInfo.InvariantCulture, out var bits) ? (bits & 2) != 0 : null;
        }

        if (Dated.Contains(column))
        {
            // MySQL writes a missing time as 0000-00-00 00:00:00.
            return AddressList.IsAbsent(value) || !value.AsSpan().ContainsAnyExcept("0-: ") ? false
                : value.Any(char.IsAsciiDigit) ? true : Boolean(value);
        }

        if (Disabling.Contains(column))
        {
            return AddressList.IsAbsent(value) ? false : Boolean(value);
        }

        // A number in a status column means something different in each system.
        return value.ToUpperInvariant() switch
        {
            "ACTIVE" or "ENABLED" or "ALLOWED" => false,
            "INACTIVE" or "DISABLED" or "SUSPENDED" or "LOCKED" or "BLOCKED" or "CLOSED" or "ARCHIVED" or "DELETED"
                or "ACCOUNTDISABLED" => true,
            "NONE" when column == "exchangeuseraccountcontrol" => false,
            "2" when column == "active" => true, // mailcow: the mailbox exists, but nobody may log in.
            "FALSE" or "OFF" when column == "state" => true,
            "0" when column == "state" => null,
            _ when column == "state" => false, // It may be part of a postal address.
            _ => Described.Contains(column) ? null : !Boolean(value),
        };
    }

    /// <summary>Includes the words that spreadsheets write for TRUE and FALSE in some other languages.</summary>
    public static bool? Boolean(string value) => value.ToUpperInvariant() switch
    {
        "1" or "1.0" or "T" or "TRUE" or "Y" or "YES" or "ON" or "WAHR" or "VRAI" or "VERDADERO" or "JA" => true,
        "0" or "0.0" or "F" or "FALSE" or "N" or "NO" or "OFF" or "FALSCH" or "FAUX" or "FALSO" or "NEIN" => false,
        _ => null,
    };

    /// <summary>True for a column that enables or disables only one protocol.</summary>
    public static bool IsOfProtocol(string column) =>
        column.EndsWith("imap", StringComparison.Ordinal) || column.EndsWith("pop3", StringComparison.Ordinal)
        || column.EndsWith("smtp", StringComparison.Ordinal);
}
