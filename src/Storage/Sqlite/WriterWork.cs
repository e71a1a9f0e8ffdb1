using MailCluster.Actors.Storage;

namespace MailCluster.Storage.Sqlite;

/// <summary>
/// A write other than a write batch, such as a directory change or a sweep. It runs in its own transaction, in queue
/// order.
/// </summary>
internal abstract class WriterWork
{
    /// <summary>True if the work may change mailbox rows that the writer has cached.</summary>
    public virtual bool TouchesMailboxes => false;

    public abstract void Run(Database database);

    public abstract void Committed();

    public abstract void Failed(Exception why);
}

/// <summary>Writer work with a result. Its task completes when the transaction is durable.</summary>
internal sealed class WriterWork<TResult>(Func<Database, TResult> run, bool touchesMailboxes) : WriterWork
{
    private readonly TaskCompletionSource<TResult> _completion =
        new(TaskCreationOptions.RunContinuationsAsynchronously);
    private TResult? _result;

    public override bool TouchesMailboxes => touchesMailboxes;

    public Task<TResult> Completion => _completion.Task;

    public override void Run(Database database) => _result = run(database);

    public override void Committed() => _completion.TrySetResult(_result!);

    public override void Failed(Exception why) =>
        _completion.TrySetException(
            why as StoreUnavailableException ?? new StoreUnavailableException(why.Message, why));
}
