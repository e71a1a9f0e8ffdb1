namespace MailCluster.Actors;

/// <summary>Why an actor message was dropped or a request got no reply.</summary>
public enum AskFailure
{
    /// <summary>
    /// A capacity limit was reached: an actor's mailbox or stash, the number of actors, or the number of pending
    /// requests. A later retry may succeed.
    /// </summary>
    MailboxFull,

    /// <summary>The request timed out. It may or may not have been handled.</summary>
    DeadlinePassed,

    /// <summary>The actor or its actor system has stopped.</summary>
    Stopped,

    /// <summary>The actor threw an exception while handling the message, or abandoned it.</summary>
    Failed,

    /// <summary>
    /// The request was not handled because the shard is on another node, is moving, or its owner is unreachable. A
    /// retry at the owner, or later, may succeed.
    /// </summary>
    NotHere,

    /// <summary>
    /// The link or the shard's owner was lost during the request. It may or may not have been handled.
    /// </summary>
    Interrupted,
}
