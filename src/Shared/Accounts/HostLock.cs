namespace MailCluster.Shared.Accounts;

/// <summary>
/// The host's lock on a tenant or user, as for an unpaid bill (decision 88). SQL computes the numbers.
/// </summary>
internal enum HostLock
{
    None = 0,

    /// <summary>Mail arrives, but nobody reads, sends or forwards it, and none expires.</summary>
    Locked = 1,

    /// <summary>The tenant is both locked and suspended, until it is restored or erased.</summary>
    Terminated = 2,
}
