namespace MailCluster.Simulation;

/// <summary>Bugs that are injected on purpose, to prove that the simulation detects them.</summary>
internal enum Planted
{
    None,

    /// <summary>The database does not check whether the writer owns the shard.</summary>
    NoFence,

    /// <summary>A connection stays counted if it closes while the shard of its IP address is moving.</summary>
    LeakedPermit,

    /// <summary>Some spool rows are not deleted after delivery, so they are delivered again.</summary>
    SpoolClaimedTwice,

    /// <summary>
    /// The store accepts a body twice: once from an owner that did not reply, and once from the spool.
    /// </summary>
    BodyTakenTwice,

    /// <summary>An IMAP command relies on the owner's notifications instead of asking the store.</summary>
    TrustedNotifications,

    /// <summary>The store commits a repeated write again.</summary>
    IgnoredKeys,

    /// <summary>A move between mailboxes removes the original before it makes the copy.</summary>
    MoveRemovesFirst,

    /// <summary>The nodes find no address for the delivery fields.</summary>
    NoDeliveryFields,

    /// <summary>The nodes run no Sieve script.</summary>
    NoScripts,

    /// <summary>The nodes make no archive copy.</summary>
    NoArchive,

    /// <summary>The nodes deliver to a held mailbox.</summary>
    IgnoredHold,

    /// <summary>A copy of a data directory passes as proof that its node has died.</summary>
    CopyProvesDeath,
}
