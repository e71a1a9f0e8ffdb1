using System.Threading.Tasks.Sources;
using Akka.Actor;

namespace MailCluster.Actors.Runtime;

/// <summary>How code outside of actors (a session, the admin API) asks one. Actors do not ask, they tell.</summary>
public static class Question
{
    /// <summary>Complete when this returns if the actor's dispatcher is the inline one and it was idle.</summary>
    /// <typeparam name="TReply">
    /// What the actor answers. A <see cref="Status.Failure"/> fails the task with its cause.
    /// </typeparam>
    /// <exception cref="AskFailedException">From the task: there is no answer, and why.</exception>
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
/// One object of some 150 octets that is the sender of a question and the task of its answer; the answer may come from
/// an actor, a link or any other code, and the first one counts. Akka's own <c>Ask</c> starts a temporary actor and a
/// timer for the same, with 1.2 KB, and its deadline is always the real clock's.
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

        // The answer comes in a turn of the actor that was asked; what waits for it must not run within that.
        _answer.RunContinuationsAsynchronously = true;
    }

    /// <summary>Made only when somebody wants to see it: actors are told apart by their paths.</summary>
    public override ActorPath Path => field ??= new RootActorPath(new Address("akka", _system.Name))
        / "questions" / System.Runtime.CompilerServices.RuntimeHelpers.GetHashCode(this).ToString("x", null);

    public override IActorRefProvider Provider => ((ExtendedActorSystem)_system).Provider;

    /// <summary>
    /// Once, after the question was told. The deadline runs from now, unless the answer is there already.
    /// </summary>
    /// <exception cref="AskFailedException">From the task: there is no answer, and why.</exception>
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
            // Nothing may go to the pool: what waits is drawn among all that can run.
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
