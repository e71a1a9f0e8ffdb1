namespace MailCluster.Shared.Accounts;

/// <summary>How far a user's move from or to another server has got. The numbers are stored.</summary>
internal enum MoveState
{
    None = 0,

    /// <summary>The user still works on the old server. Mail goes to the domain's relay host, or else waits.</summary>
    Moving = 1,

    /// <summary>The last pass is running. Mail waits in the queue.</summary>
    Held = 2,

    /// <summary>The user works here, so the old server's mailbox is out of date.</summary>
    Finished = 3,

    /// <summary>The user has left for the relay host. Deliveries that are under way still end here.</summary>
    Away = 4,
}
