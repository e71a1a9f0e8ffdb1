namespace MailCluster.Shared.Accounts;

/// <summary>Something that can happen to a mailbox.</summary>
internal enum MailboxAction
{
    /// <summary>A client reads or changes it.</summary>
    Open,

    /// <summary>The queue delivers mail that has been accepted. Otherwise that mail waits.</summary>
    Deliver,

    /// <summary>Its mail goes to the domain's relay host, if there is one.</summary>
    Relay,

    /// <summary>The tenant's archive copies are queued for it. Otherwise they go to the relay host.</summary>
    Archive,

    /// <summary>Retention removes its messages, and its import marks expire.</summary>
    Expire,

    ExpireTrashAndJunk,

    /// <summary>It gets the quota warning, which takes a UID without passing the queue.</summary>
    WarnOfQuota,

    SendDigest,

    /// <summary>A move replaces its settings and collections with those of the old server.</summary>
    Overwrite,

    ExpireQuarantine,

    /// <summary>A repaired message replaces its notice, which takes a UID without passing the queue.</summary>
    Renew,

    /// <summary>The domain's door, if it has one, passes the user's logins on to the old server.</summary>
    PassLogin,
}

/// <summary>Says what may happen to a mailbox in its state. Logins, jobs, the queue and the archive ask here.</summary>
internal static class MailboxRules
{
    /// <summary>Nothing expires for this long after a lock, so that users can read what has arrived.</summary>
    public static readonly TimeSpan ExpiryPauseAfterLock = TimeSpan.FromDays(14);

    /// <param name="isSuspended">The user or the tenant is suspended.</param>
    /// <param name="isLocked">The user or the tenant has a <see cref="HostLock"/>.</param>
    public static bool Allows(MailboxAction action, MoveState move, bool isSuspended = false, bool isLocked = false)
    {
        var worksHere = move is MoveState.None or MoveState.Finished;
        var isBeingFilled = move is MoveState.Moving or MoveState.Held;
        return action switch
        {
            // A suspended user cannot rescue a message from Trash, Junk or the quarantine.
            MailboxAction.Open or MailboxAction.ExpireTrashAndJunk or MailboxAction.SendDigest =>
                worksHere && !isSuspended && !isLocked,
            MailboxAction.Expire => worksHere && !isLocked,
            MailboxAction.ExpireQuarantine => !isLocked,
            MailboxAction.WarnOfQuota or MailboxAction.Renew => worksHere,
            MailboxAction.Deliver => !isBeingFilled,
            MailboxAction.Relay or MailboxAction.PassLogin => move is MoveState.Moving or MoveState.Away,
            MailboxAction.Archive => move != MoveState.Away,
            MailboxAction.Overwrite => isBeingFilled,
            _ => throw new ArgumentOutOfRangeException(nameof(action)),
        };
    }
}
