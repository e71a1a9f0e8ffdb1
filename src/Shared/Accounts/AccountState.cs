namespace MailCluster.Shared.Accounts;

/// <summary>The restrictions on an account. The default value has none.</summary>
/// <param name="Bits">The switches that are off, and the constants below. SQL computes and stores them too.</param>
internal readonly record struct AccountState(long Bits)
{
    public const long Contained = 65_536;
    public const long Suspended = 131_072;
    public const long Closed = 262_144;
    public const long Locked = 524_288;

    /// <summary>The bits below the other restrictions are for <see cref="UserSwitches"/>.</summary>
    private const long Switches = Contained - 1;

    public UserSwitches SwitchedOff => (UserSwitches)(Bits & Switches);

    public bool IsContained => (Bits & Contained) != 0;

    public bool IsSuspended => (Bits & Suspended) != 0;

    /// <summary>A move from or to another server has closed the mailbox.</summary>
    public bool IsClosed => (Bits & Closed) != 0;

    /// <summary>The account or its tenant has a <see cref="HostLock"/>.</summary>
    public bool IsLocked => (Bits & Locked) != 0;

    public AccountState WithoutLock() => new(Bits & ~Locked);

    public static AccountState Of(UserSwitches off, bool isContained, bool isSuspended, bool isClosed, bool isLocked)
    {
        var bits = (long)off;
        bits |= isContained ? Contained : 0;
        bits |= isSuspended ? Suspended : 0;
        bits |= isClosed ? Closed : 0;
        bits |= isLocked ? Locked : 0;
        return new(bits);
    }

    /// <summary>Returns the restrictions of two accounts together.</summary>
    public AccountState With(AccountState other) => new(Bits | other.Bits);
}
