using System.Diagnostics.Metrics;
using Akka.Actor;
using MailCluster.Actors;
using MailCluster.Actors.Runtime;
using Microsoft.Extensions.Logging.Abstractions;

namespace MailCluster.Testing;

/// <summary>Creates actor systems configured like a node's, on real threads and in real time.</summary>
public static class PoolActors
{
    /// <param name="meters">The meter factory, or null to use a standalone meter of the same name.</param>
    public static ActorSystem Start(IMeterFactory? meters = null) => NodeActors.Create(
        "pool", new NodeSetup(TimeProvider.System, NullLoggerFactory.Instance, new ActorsMetrics(meters)));
}
