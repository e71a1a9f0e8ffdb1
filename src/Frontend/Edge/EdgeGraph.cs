using System.Collections.Immutable;
using Akka;
using Akka.Actor;
using Akka.Streams;
using Akka.Streams.Dsl;
using MailCluster.Frontend.Edge.Accept;
using MailCluster.Frontend.Edge.Sessions;
using MailCluster.Shared;

namespace MailCluster.Frontend.Edge;

/// <summary>
/// The stream graph of one listener. It takes each accepted connection through the PROXY header and admission to a
/// session actor. The implicit TLS handshake runs in the session instead, because stalling clients would fill a bounded
/// stage.
/// </summary>
/// <param name="sessions">The parent actor of all sessions.</param>
internal sealed class EdgeGraph(Connections connections, ConnectionAdmission admission, IActorRef sessions)
{
    /// <summary>How many of a listener's connections may wait in each stage (PROXY header, admission).</summary>
    private const int WaitingMax = 4096;

    /// <returns>
    /// A switch that stops accepting, and a task that completes when the last connection has been handed over.
    /// </returns>
    public (UniqueKillSwitch Switch, Task<Done> Ended) Run(
        MailBinding binding, ImmutableArray<Accepts> listeners, IMaterializer materializer) =>
        Accepted(binding.Edge, listeners)
            .ViaMaterialized(KillSwitches.Single<ClientConnection>(), Keep.Right)
            .Via(ReadProxyHeader(binding.Edge))
            .Via(Admit(binding.Edge))
            .ToMaterialized(
                Sink.ForEach<ClientConnection>(
                    connection => sessions.Tell(new Serve(connection, binding), ActorRefs.NoSender)),
                Keep.Both)
            .Run(materializer);

    private Source<ClientConnection, NotUsed> Accepted(BindingEdge binding, ImmutableArray<Accepts> listeners) =>
        listeners
            .Select(accepts => Source.FromGraph(
                new ConnectionSource<ClientConnection>(accepts, transport => connections.Begin(transport, binding))))
            .Aggregate((all, one) => all.Merge(one));

    private AskStage<ClientConnection> ReadProxyHeader(BindingEdge binding) => Ask(binding, connection =>
        binding.IsProxy(connection.Remote.Address) ? ProxyHeaders.ReadAsync(connection) : default);

    /// <summary>Refused connections pass this stage too, because their session sends the refusal.</summary>
    private AskStage<ClientConnection> Admit(BindingEdge binding) => Ask(binding, async connection =>
    {
        connection.Slot = await admission.EnterAsync(connection, binding).ConfigureAwait(false);
        connections.Count(connection);
        return null;
    });

    private AskStage<ClientConnection> Ask(
        BindingEdge binding, Func<ClientConnection, ValueTask<ConnectionEndReason?>> step) => new(
        connection => connections.TakeStepAsync(connection, binding, step),
        connection => _ = connections.EndAsync(connection, binding, ConnectionEndReason.ServerFault),
        WaitingMax);
}
