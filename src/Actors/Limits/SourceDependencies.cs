using System.Collections.Concurrent;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Shards;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Limits;

/// <summary>The dependencies that all source entities of a node share.</summary>
/// <param name="Reports">The permits that nodes have reported. Null on a single node.</param>
internal sealed record SourceDependencies(
    ShardActors Shards, SourceLimitOptions Options, LiveEntities Live, PermitReports? Reports, TarpitDelays Tarpit,
    LogonFailures Failures, Refusals Refusals, TimeProvider Time, ILogger Log)
{
    /// <summary>Counts the sources that have connection permits or a rate window.</summary>
    public BoundedCount Occupied { get; } = new(Options.HomesMax);

    /// <summary>
    /// The state of entities that restart, or that got a request between asking for passivation and stopping. The next
    /// instance takes it over.
    /// </summary>
    public ConcurrentDictionary<string, SourceState> Suspended { get; } = new();
}
