using System.Diagnostics.Metrics;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Dispatch;
using MailCluster.Actors;
using MailCluster.Actors.Runtime;
using Microsoft.Extensions.Logging;

namespace MailCluster.Testing;

/// <summary>
/// Creates actor systems configured like a node's but driven by a <see cref="SeededScheduler"/>, so a seed determines
/// the run. No work may reach the thread pool, so simulated code must await with its context (<c>PipeTo(…,
/// useConfigureAwait: true)</c>). These systems are killed instead of being shut down gracefully.
/// </summary>
public static class SimulatedActors
{
    private static readonly Config Dispatchers = ConfigurationFactory.ParseString($$"""
        akka.actor {
          default-dispatcher.type = "{{typeof(SeededDispatcherConfigurator).AssemblyQualifiedName}}"
          internal-dispatcher.type = "{{typeof(SeededDispatcherConfigurator).AssemblyQualifiedName}}"
          default-blocking-io-dispatcher.type = "{{typeof(SeededDispatcherConfigurator).AssemblyQualifiedName}}"
        }
        {{NodeActors.AskedDispatcher}}.type = "{{typeof(SeededDispatcherConfigurator).AssemblyQualifiedName}}"
        {{NodeActors.InlineDispatcher}}.type = "{{typeof(SeededDispatcherConfigurator).AssemblyQualifiedName}}"
        """);

    /// <param name="post">The Post method of a scheduler or simulated process. It runs each actor message.</param>
    /// <param name="meters">The meter factory, or null to use a standalone meter of the same name.</param>
    public static ActorSystem Start(
        Action<Action> post, TimeProvider time, ILoggerFactory log, IMeterFactory? meters = null)
    {
        var context = SynchronizationContext.Current;
        try
        {
            return NodeActors.Create(
                "simulated", new NodeSetup(time, log, new ActorsMetrics(meters)) { IsSimulated = true }, Dispatchers,
                new Turns(post));
        }
        finally
        {
            // Akka clears the synchronization context while a system starts.
            SynchronizationContext.SetSynchronizationContext(context);
        }
    }

    /// <summary>Stops all timers of the system, as if its process had been killed.</summary>
    public static void Kill(ActorSystem? system) => (system?.Scheduler as IDisposable)?.Dispose();

    internal sealed class Turns(Action<Action> post) : Setup
    {
        public Action<Action> Post => post;
    }
}

/// <summary>The HOCON configuration names this type for every dispatcher of a simulated system.</summary>
public sealed class SeededDispatcherConfigurator : MessageDispatcherConfigurator
{
    private readonly SeededDispatcher _instance;

    public SeededDispatcherConfigurator(Config config, IDispatcherPrerequisites prerequisites)
        : base(config, prerequisites) => _instance = new SeededDispatcher(
            this, prerequisites.Settings.Setup.Get<SimulatedActors.Turns>().Value.Post);

    public override MessageDispatcher Dispatcher() => _instance;
}

/// <summary>Passes each actor message to the scheduler, which picks what runs next.</summary>
public sealed class SeededDispatcher : MessageDispatcher
{
    private readonly Action<Action> _post;

    internal SeededDispatcher(MessageDispatcherConfigurator configurator, Action<Action> post)
        : base(configurator)
    {
        _post = post;
        Id = "seeded";

        // Run one message at a time. A throughput of 1 alone runs two; an expired deadline stops after one.
        Throughput = 1;
        ThroughputDeadlineTime = 0;
    }

    protected override void ExecuteTask(IRunnable run) => _post(run.Run);

    protected override void Shutdown()
    {
    }
}
