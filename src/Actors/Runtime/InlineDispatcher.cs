using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;

namespace MailCluster.Actors.Runtime;

/// <summary>Creates the inline dispatcher. Akka loads it by the type name in actors.conf.</summary>
public sealed class InlineDispatcherConfigurator : MessageDispatcherConfigurator
{
    private readonly InlineDispatcher _instance;

    public InlineDispatcherConfigurator(Config config, IDispatcherPrerequisites prerequisites)
        : base(config, prerequisites) =>
        _instance = new InlineDispatcher(this, config.GetBoolean("only-asked", false));

    public override MessageDispatcher Dispatcher() => _instance;
}

/// <summary>
/// A dispatcher for short, non-blocking handlers: an idle actor runs at once on the sender's thread. Actors that it
/// messages run afterwards on the same thread, so the stack does not grow and no other thread is woken. With
/// "only-asked", only requests that await a reply run inline, and other messages run on the thread pool.
/// </summary>
public sealed class InlineDispatcher : MessageDispatcher
{
    /// <summary>
    /// Maximum actor runs on one sender's thread; the rest go to the thread pool. A single message never needs this
    /// many, so the limit only keeps a sender from doing other senders' work indefinitely.
    /// </summary>
    private const int RunsMax = 16;

    [ThreadStatic]
    private static Queue<IRunnable>? t_after;

    [ThreadStatic]
    private static bool t_isInside;

    [ThreadStatic]
    private static bool t_isAsked;

    private readonly bool _onlyAsked;

    internal InlineDispatcher(MessageDispatcherConfigurator configurator, bool onlyAsked)
        : base(configurator)
    {
        Id = onlyAsked ? NodeActors.AskedDispatcher : NodeActors.InlineDispatcher;
        _onlyAsked = onlyAsked;
    }

    /// <summary>
    /// Sends a message and runs its handler at once, even from inside another actor (a session), so that the reply can
    /// be ready on return. The receiving actors do not make such requests, so calls never nest deeper.
    /// </summary>
    internal static void TellAtOnce(ICanTell actor, object message, IActorRef? asker)
    {
        var (after, isInside, isAsked) = (t_after, t_isInside, t_isAsked);
        (t_isInside, t_isAsked) = (false, true);
        if (isInside)
        {
            t_after = null;
        }

        try
        {
            actor.Tell(message, asker);
        }
        finally
        {
            (t_isInside, t_isAsked) = (isInside, isAsked);
            if (isInside)
            {
                t_after = after;
            }
        }
    }

    protected override void ExecuteTask(IRunnable run)
    {
        if (_onlyAsked && !t_isAsked)
        {
            ThreadPool.UnsafeQueueUserWorkItem(run, preferLocal: false);
            return;
        }

        var after = t_after ??= new();
        if (t_isInside)
        {
            after.Enqueue(run);
            return;
        }

        t_isInside = true;
        try
        {
            var runs = 0;
            do
            {
                run.Run();
            }
            while (++runs < RunsMax && after.TryDequeue(out run!));
        }
        finally
        {
            t_isInside = false;

            // Remaining work, also after an exception, must not wait until this thread next runs an actor.
            while (after.TryDequeue(out var left))
            {
                ThreadPool.UnsafeQueueUserWorkItem(left, preferLocal: false);
            }
        }
    }

    protected override void Shutdown()
    {
    }
}
