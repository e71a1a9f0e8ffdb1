using Akka.Actor;

namespace MailCluster.Actors.Runtime;

/// <summary>
/// The supervision strategy of our actors. A child that throws is restarted and keeps its mailbox; the failed message
/// is refused and not retried. A child that fails to start is stopped, and its parent is notified.
/// </summary>
internal static class Supervision
{
    public static SupervisorStrategy RestartCounted(ActorsMetrics metrics) => new OneForOneStrategy(failure =>
    {
        if (failure is ActorInitializationException or ActorKilledException)
        {
            return Directive.Stop;
        }

        metrics.Restarted();
        return Directive.Restart;
    });
}

/// <summary>Applies the same strategy to top-level actors. Akka loads it by the type name in actors.conf.</summary>
public sealed class GuardianSupervision : SupervisorStrategyConfigurator
{
    public override SupervisorStrategy Create() => Supervision.RestartCounted(NodeSetup.Starting.Metrics);
}
