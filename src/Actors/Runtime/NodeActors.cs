using Akka.Actor;
using Akka.Actor.Internal;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Event;
using MailCluster.Actors.Diagnosis.Timing;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Runtime;

/// <summary>Creates a node's actor systems, all with the same dispatchers, mailboxes, timers and logging.</summary>
public static class NodeActors
{
    /// <summary>Id of the dispatcher that runs an idle actor at once, on the sender's thread.</summary>
    public const string InlineDispatcher = "mailcluster.inline-dispatcher";

    /// <summary>
    /// Id of the dispatcher that runs an actor on the sender's thread for an ask, and on the thread pool for a tell.
    /// </summary>
    public const string AskedDispatcher = "mailcluster.asked-dispatcher";

    private static readonly Config Common = ConfigurationFactory.FromResource(
        "MailCluster.Actors.Runtime.actors.conf", typeof(NodeActors).Assembly);

    /// <param name="name">The system's name, in letters and digits. It is part of every actor's path.</param>
    /// <param name="node">
    /// Services that actors and Akka plug-ins get from <see cref="NodeSetup.Of(ActorSystem)"/>.
    /// </param>
    /// <param name="special">Settings that differ from actors.conf; null: none.</param>
    /// <param name="more">Further setups, such as the certificates of links.</param>
    public static ActorSystem Create(
        string name, NodeSetup node, Config? special = null, params ReadOnlySpan<Setup> more)
    {
        var config = special is null ? Common : special.WithFallback(Common);
        var setup = BootstrapSetup.Create().WithConfig(config).And(node);
        foreach (var one in more)
        {
            setup = setup.And(one);
        }

        NodeSetup.Starting = node;
        try
        {
            // Same as ActorSystem.Create, but skips its search for an App.config, which loads 4 MiB of XML libraries.
            var system = new ActorSystemImpl(name, config, setup);
            system.Start();
            var watch = new DeadLetterWatch(system, node.Metrics);
            system.EventStream.Subscribe(watch, typeof(DeadLetter));
            system.EventStream.Subscribe(watch, typeof(Dropped));
            system.EventStream.Subscribe(watch, typeof(UnhandledMessage));
            return system;
        }
        finally
        {
            NodeSetup.Starting = null;
        }
    }
}

/// <summary>
/// The node's clock, logging and metrics, for actors and for plug-ins that Akka creates by type name.
/// </summary>
public sealed class NodeSetup(TimeProvider time, ILoggerFactory loggers, ActorsMetrics metrics) : Setup
{
    [ThreadStatic]
    private static NodeSetup? t_starting;

    public TimeProvider Time { get; } = time;

    public ILoggerFactory Loggers { get; } = loggers;

    public ActorsMetrics Metrics { get; } = metrics;

    internal NodePauses Pauses { get; } = new(time);

    /// <summary>
    /// True in a simulation, which must be deterministic and so must not depend on garbage collection. Default false.
    /// </summary>
    public bool IsSimulated { get; init; }

    /// <summary>
    /// The setup of the system that this thread is starting. The scheduler, logger and guardian need it because Akka
    /// creates them before the system exists.
    /// </summary>
    [System.Diagnostics.CodeAnalysis.AllowNull]
    internal static NodeSetup Starting
    {
        get => t_starting ?? throw new InvalidOperationException("Actor systems must be created by NodeActors.Create.");
        set => t_starting = value;
    }

    public static NodeSetup Of(ActorSystem system) => Of(system.Settings);

    internal static NodeSetup Of(Settings settings) => settings.Setup.Get<NodeSetup>().Value;
}
