using MailCluster.Shared.Accounts;

namespace MailCluster.Storage.Stores.Terms;

// Constant SQL can include only strings, so these classes repeat stored numbers. A test compares them with the types.

/// <summary>Values of <see cref="UserSwitches"/>, for queries.</summary>
internal static class SwitchBits
{
    public const string Imap = "1";
    public const string Sending = "32";
    public const string OutsideForwarding = "64";
    public const string Sharing = "128";
    public const string Visible = "256";
    public const string Jmap = "512";
    public const string Import = "1024";
}

/// <summary>The constants of <see cref="AccountState"/>, for queries.</summary>
internal static class StateBits
{
    public const string Contained = "65536";
    public const string Suspended = "131072";
    public const string Closed = "262144";
    public const string Locked = "524288";
}

/// <summary>Values of <see cref="Party"/>, for queries. The column "suspended_by" is a set of them.</summary>
internal static class PartyBits
{
    public const string Host = "1";
    public const string Directory = "4";
    public const string Provider = "8";
    public const string Unrecorded = "16";
}

/// <summary>Values of <see cref="ContainedBy"/>, for queries.</summary>
internal static class ContainedByValues
{
    public const string Host = "2";
}

/// <summary>Values of <see cref="MoveState"/>, for queries.</summary>
internal static class MoveStateValues
{
    public const string Moving = "1";
    public const string Held = "2";
    public const string Away = "4";
}
