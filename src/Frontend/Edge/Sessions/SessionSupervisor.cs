using Akka.Actor;
using MailCluster.Actors.Runtime;
using MailCluster.Frontend.Options;

namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>The parent actor of all sessions on a node. A session that fails is stopped and disconnected.</summary>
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
                // Start on the thread pool, so that the handshake (about 0.5 ms) does not delay the next connection.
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

    /// <summary>Keeps the child actors on a restart, so that a bug here loses only the new connection.</summary>
    protected override void PreRestart(Exception reason, object message)
    {
    }

    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(static _ => Directive.Stop);

    /// <summary>Creates session actors without the cost of reflection or expression trees.</summary>
    private sealed class Producer(EdgeServices services, Connections connections) : IIndirectActorProducer
    {
        public Type ActorType => typeof(SessionActor);

        public ActorBase Produce() => new SessionActor(services, connections);

        public void Release(ActorBase actor)
        {
        }
    }
}
