using System.Threading.Tasks.Sources;
using Akka.Actor;

namespace MailCluster.Actors.Runtime;

/// <summary>Lets code such as a session or the admin API send a request to an actor and await the reply.</summary>
public static class Question
{
    /// <summary>
    /// Sends a request. If the actor is idle and uses the inline dispatcher, it runs before this returns.
    /// </summary>
    /// <typeparam name="TReply">
    /// The type of the reply. A <see cref="Status.Failure"/> reply fails the task with its cause.
    /// </typeparam>
    /// <exception cref="AskFailedException">Thrown by the task if there is no reply.</exception>
    public static ValueTask<TReply> AskAsync<TReply>(
        ActorSystem system, ICanTell actor, object message, TimeSpan deadline)
        where TReply : notnull
    {
        var question = new Question<TReply>(system);
        InlineDispatcher.TellAtOnce(actor, message, question);
        return question.UntilAsync(deadline);
    }
}

/// <summary>
/// A lightweight replacement for Akka's <c>Ask</c>: one object of about 150 bytes is both the request's sender and the
/// reply's task. The first reply wins, whether from an actor, a link or other code. Akka's version takes 1.2 KB for a
/// temporary actor and a timer, and its timeout always uses the real clock.
/// </summary>
internal sealed class Question<TReply> : MinimalActorRef, IValueTaskSource<TReply>
    where TReply : notnull
{
    private readonly ActorSystem _system;
    private readonly NodeSetup _node;
    private ManualResetValueTaskSourceCore<TReply> _answer;
    private ITimer? _deadline;
    private int _isAnswered;

    public Question(ActorSystem system)
    {
        _system = system;
        _node = NodeSetup.Of(system);

        // The replying actor completes the task, and the caller's continuation must not run inside that actor.
        _answer.RunContinuationsAsynchronously = true;
    }

    /// <summary>A unique path, by which Akka compares actors. It is created on first use.</summary>
    public override ActorPath Path => field ??= new RootActorPath(new Address("akka", _system.Name))
        / "questions" / System.Runtime.CompilerServices.RuntimeHelpers.GetHashCode(this).ToString("x", null);

    public override IActorRefProvider Provider => ((ExtendedActorSystem)_system).Provider;

    /// <summary>
    /// Returns the reply's task and starts the timeout, unless the reply has arrived. Call once, after sending.
    /// </summary>
    /// <exception cref="AskFailedException">Thrown by the task if there is no reply.</exception>
    public ValueTask<TReply> UntilAsync(TimeSpan deadline)
    {
        if (Volatile.Read(ref _isAnswered) == 0)
        {
            EndAfter(deadline);
        }

        return new ValueTask<TReply>(this, _answer.Version);
    }

    TReply IValueTaskSource<TReply>.GetResult(short token) => _answer.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource<TReply>.GetStatus(short token) => _answer.GetStatus(token);

    void IValueTaskSource<TReply>.OnCompleted(
        Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _answer.OnCompleted(continuation, state, token, flags);

    protected override void TellInternal(object message, IActorRef sender)
    {
        if (Interlocked.Exchange(ref _isAnswered, 1) == 0)
        {
            Volatile.Read(ref _deadline)?.Dispose();
            Complete(message);
        }
    }

    private void Complete(object outcome)
    {
        if (_node.IsSimulated && SynchronizationContext.Current is { } run)
        {
            // Avoid the thread pool: the simulation's scheduler must choose when the continuation runs.
            _answer.RunContinuationsAsynchronously = false;
            run.Post(_ => Publish(outcome), null);
        }
        else
        {
            Publish(outcome);
        }
    }

    private void Publish(object outcome)
    {
        switch (outcome)
        {
            case TReply reply:
                _answer.SetResult(reply);
                break;
            case Status.Failure failure:
                _answer.SetException(failure.Cause);
                break;
            default:
                _answer.SetException(new InvalidCastException($"Expected {typeof(TReply)}, got {outcome.GetType()}."));
                break;
        }
    }

    private void EndAfter(TimeSpan deadline)
    {
        var timer = _node.Time.CreateTimer(
            static question => ((Question<TReply>)question!).Expire(), this,
            deadline < TimeSpan.Zero ? TimeSpan.Zero : deadline, Timeout.InfiniteTimeSpan);
        Volatile.Write(ref _deadline, timer);
        if (Volatile.Read(ref _isAnswered) != 0)
        {
            timer.Dispose();
        }
    }

    private void Expire()
    {
        if (Interlocked.Exchange(ref _isAnswered, 1) == 0)
        {
            Complete(new Status.Failure(new AskFailedException(AskFailure.DeadlinePassed)));
        }
    }
}
