using MailCluster.Actors.Jobs;

namespace MailCluster.Storage.ColdMail;

/// <param name="Position">The id that the running pass has reached, or null between two passes.</param>
/// <param name="Completed">When a pass last ended with nothing left to do.</param>
/// <param name="Problem">The last failure of a task. It is kept until a pass ends without one.</param>
internal sealed record PackPassState(long? Position, DateTimeOffset? Completed, string? Problem);

/// <summary>
/// Goes through the tasks of a job, with one pack in each batch. A task that is large or that fails lets the others
/// have their turn (I16). The position is only in memory, because the database says what is left to do.
/// </summary>
/// <param name="retryAfter">The time between a pass with a failure and the next one.</param>
internal sealed class PackPass(IPackWork work, TimeSpan retryAfter, TimeProvider time)
{
    /// <summary>After this many packs, a mailbox waits until the others have had their turn.</summary>
    private const int PacksPerTurn = 16;

    /// <summary>Further unfinished tasks are found again by the next pass.</summary>
    private const int UnfinishedMax = 4096;

    /// <summary>Any position keeps the runner from discarding a wake-up that arrives during the pass.</summary>
    private const string InPass = "pass";

    private static readonly TimeSpan PagePause = TimeSpan.FromMilliseconds(500);

    /// <summary>Unfinished tasks take turns for this long after the last page. Then a new pass begins.</summary>
    private static readonly TimeSpan ExtraTurnsFor = TimeSpan.FromHours(1);

    private Queue<PackTask> _tasks = new();
    private Queue<PackTask> _unfinished = new();
    private long? _next = 0;
    private long _listed;
    private int _packsOfTask;
    private bool _hasLeftWork;
    private Exception? _failure;
    private (Exception Failure, long Ended)? _failedPass;
    private volatile PackPassState _state = new(null, null, null);

    public PackPassState State => _state;

    public async Task<JobStep> StepAsync(CancellationToken cancellationToken)
    {
        ThrowUntilRetry();
        if (_tasks.Count > 0)
        {
            await RunNextAsync(cancellationToken).ConfigureAwait(false);
            return JobStep.More(InPass);
        }

        if (_next is { } after)
        {
            await ListAsync(after, cancellationToken).ConfigureAwait(false);
            return JobStep.More(InPass, _next is null ? TimeSpan.Zero : PagePause);
        }

        if (_unfinished.Count > 0 && time.GetElapsedTime(_listed) < ExtraTurnsFor)
        {
            _tasks = _unfinished;
            _unfinished = new();
            return JobStep.More(InPass);
        }

        return End();
    }

    /// <summary>Keeps the job failing between two passes. Otherwise the step after a failure would hide it.</summary>
    private void ThrowUntilRetry()
    {
        if (_failedPass is var (failure, ended) && time.GetElapsedTime(ended) < retryAfter)
        {
            throw failure;
        }

        _failedPass = null;
    }

    private async Task ListAsync(long after, CancellationToken cancellationToken)
    {
        var page = await work.ListAsync(after, cancellationToken).ConfigureAwait(false);
        _tasks = new(page.Tasks);
        _next = page.Next;
        _listed = time.GetTimestamp();
        _state = _state with { Position = after };
    }

    private async Task RunNextAsync(CancellationToken cancellationToken)
    {
        work.RequireReady();
        var task = _tasks.Peek();
        _state = _state with { Position = task.Id };
        try
        {
            var hasMore = await work.RunAsync(task, cancellationToken).ConfigureAwait(false);
            _packsOfTask++;
            if (!hasMore || _packsOfTask == PacksPerTurn)
            {
                EndTurn(hasMore);
            }
        }
        catch (Exception failure)
        {
            _failure = failure;
            _state = _state with { Problem = failure.Message };
            EndTurn(hasMore: false);
            throw;
        }
    }

    private void EndTurn(bool hasMore)
    {
        var task = _tasks.Dequeue();
        _packsOfTask = 0;
        if (hasMore && _unfinished.Count < UnfinishedMax)
        {
            _unfinished.Enqueue(task);
        }
        else if (hasMore)
        {
            _hasLeftWork = true;
        }
    }

    private JobStep End()
    {
        var hasLeftWork = _hasLeftWork || _unfinished.Count > 0;
        var failure = _failure;
        var isComplete = !hasLeftWork && failure is null;
        _state = new(null, isComplete ? time.GetUtcNow() : _state.Completed, failure?.Message);
        _unfinished.Clear();
        _next = 0;
        _hasLeftWork = false;
        _failure = null;
        if (failure is not null && !hasLeftWork)
        {
            _failedPass = (failure, time.GetTimestamp());
            throw failure;
        }

        return JobStep.MoreIf(hasLeftWork);
    }
}
