using Akka.Actor;
using MailCluster.Actors.Runtime;
using MailCluster.Frontend.Options;

namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>The parent of all sessions of a node. A session that fails ends, and its connection with it.</summary>
internal sealed class SessionSupervisor : UntypedActor
{
    private readonly Props _session;

    public SessionSupervisor(EdgeServices services, Connections connections) =>
        _session = Akka.Actor.Props.CreateBy(new Producer(services, connections))
            .WithDispatcher(NodeActors.InlineDispatcher);

    public static Props Props(EdgeServices services, Connections connections) =>
        Akka.Actor.Props.Create<SessionSupervisor>(services, connections)
            .WithDispatcher(NodeActors.InlineDispatcher);

    protected override void OnReceive(object message)
    {
        if (message is Serve serve)
        {
            var session = Context.ActorOf(_session);
            if (serve.Binding.Edge.Tls == BindingTls.Implicit)
            {
                // On the pool: half a millisecond of a handshake must not hold up who comes next.
                ThreadPool.UnsafeQueueUserWorkItem(
                    static start => start.Session.Tell(start.Serve, ActorRefs.NoSender),
                    (Session: session, Serve: serve), preferLocal: false);
            }
            else
            {
                session.Tell(serve, ActorRefs.NoSender);
            }
        }
    }

    /// <summary>A defect here costs the connection at hand, not those that have a session.</summary>
    protected override void PreRestart(Exception reason, object message)
    {
    }

    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(static _ => Directive.Stop);

    /// <summary>Without an expression to evaluate and without reflection for each session.</summary>
    private sealed class Producer(EdgeServices services, Connections connections) : IIndirectActorProducer
    {
        public Type ActorType => typeof(SessionActor);

        public ActorBase Produce() => new SessionActor(services, connections);

        public void Release(ActorBase actor)
        {
        }
    }
}
