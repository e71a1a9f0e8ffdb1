namespace MailCluster.Actors.Delivery;

/// <summary>The result of importing a message.</summary>
public enum ImportVerdict
{
    /// <summary>The message is durably stored.</summary>
    Stored,

    /// <summary>The message is stored without its keywords, because the mailbox is at its keyword limit.</summary>
    StoredWithoutKeywords,

    /// <summary>The target folder no longer exists. Nothing was written.</summary>
    NoFolder,

    /// <summary>The message was imported before. Nothing was written.</summary>
    AlreadyThere,

    /// <summary>
    /// Another message of the mailbox has, or had, its unique-id; nothing was written (STANXPOP3-C0008).
    /// </summary>
    UniqueIdTaken,

    /// <summary>
    /// A temporary failure: the commit queue was full, the store failed, or the owning node did not reply.
    /// </summary>
    Unavailable,

    /// <summary>The mailbox is moving or has a different owner than expected. Nothing was written.</summary>
    NotHere,
}
