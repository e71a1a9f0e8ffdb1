namespace MailCluster.Storage.ColdMail;

/// <summary>A mailbox to pack, or a pack to rewrite.</summary>
internal readonly record struct PackTask(long Id, long Mailbox);

/// <param name="Next">The id after which the next page begins, or null if this page is the last.</param>
internal sealed record PackTaskPage(IEnumerable<PackTask> Tasks, long? Next);

/// <summary>Lists and runs the tasks of a <see cref="PackPass"/>.</summary>
internal interface IPackWork
{
    /// <summary>Lists the tasks of this node after an id.</summary>
    Task<PackTaskPage> ListAsync(long after, CancellationToken cancellationToken);

    /// <summary>Throws if no task can succeed now, as during an outage. The pass then keeps its place.</summary>
    void RequireReady();

    /// <summary>Writes at most one pack. Returns true if the task has more to do.</summary>
    Task<bool> RunAsync(PackTask task, CancellationToken cancellationToken);
}
