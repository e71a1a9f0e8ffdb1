using System.Collections.Immutable;
using Akka.Actor;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Limits;
using MailCluster.Actors.Outbound.Reports;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tracing;
using MailCluster.Shared;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Outbound;

/// <summary>
/// Mail for hosts elsewhere, on its way: each domain is sent to by the node that is its home, from rows of the spool.
/// </summary>
public sealed class OutboundMail
{
    private readonly IActorRef? _actor;
    private readonly OutboundTells _tells;
    private readonly OutboundCourier? _courier;

    /// <summary>Delivery of what is in the store begins at once, when the options have it on.</summary>
    /// <param name="transport">Made only when mail is sent.</param>
    /// <param name="trace">Hears of what was sent; null: nobody does.</param>
    /// <param name="limits">Count what each tenant sends; null: no tenant has a limit.</param>
    public OutboundMail(
        ActorSystem system,
        Func<IRemoteTransport> transport,
        IOutboundStore store,
        ICommitter committer,
        SenderReports reports,
        ForwardedSenders senders,
        Spool spool,
        IShardHomes homes,
        OutboundTells tells,
        OutboundOptions options,
        OutboundMetrics metrics,
        ILoggerFactory log,
        MailTrace? trace = null,
        SourceLimits? limits = null)
        : this(
            system, transport, store, committer, reports, senders, spool, homes, tells, options, metrics, log, trace,
            limits, standings: null)
    {
    }

    /// <summary>With <paramref name="standings"/>, mail of suspended and removed senders stays in the queue.</summary>
    internal OutboundMail(
        ActorSystem system, Func<IRemoteTransport> transport, IOutboundStore store, ICommitter committer,
        SenderReports reports, ForwardedSenders senders, Spool spool, IShardHomes homes, OutboundTells tells,
        OutboundOptions options, OutboundMetrics metrics, ILoggerFactory log, MailTrace? trace, SourceLimits? limits,
        SenderStandings? standings)
    {
        _tells = tells;
        var budget = new TransferBudget(options.TransfersMax, options.TransfersPerTenant);
        metrics.Observe(() => budget.Count);
        if (!options.IsOn)
        {
            return;
        }

        var time = NodeSetup.Of(system).Time;
        var logger = log.CreateLogger("MailCluster.Outbound");
        var failures = new FailureReports(store, committer, reports, spool.Committed, options, time, logger);
        _courier = new OutboundCourier(
            transport(), store, committer, reports, failures, senders, standings, spool.Committed, homes, options, time,
            metrics, trace, logger);
        var parts = new DomainParts(
            _courier, store, options, budget, new TenantRate(limits, options.MessagesPerTenantAndMinute), time,
            shard => homes.Find(shard).Kind == HomeKind.Here);
        _actor = system.ActorOf(OutboundActor.Props(parts, homes), "outbound");
        tells.Here = (queue, rows) => _actor.Tell(new OutboundProtocol.Arrived(queue, rows));
        tells.RetriedHere = queue => _actor.Tell(new OutboundProtocol.Retry(queue));
        tells.WithdrawnHere = queue => _actor.Tell(new OutboundProtocol.Withdrawn(queue));
    }

    /// <summary>Tries a domain now, whatever its hosts answered before.</summary>
    public void Retry(QueueKey queue) => _tells.Retry(queue);

    /// <summary>Call after rows were held or removed, so that the home does not send them from its memory.</summary>
    public void Withdrawn(QueueKey queue) => _tells.Withdrawn(queue);

    /// <summary>This node has become the home of domains.</summary>
    internal void HomesArrived() => _actor?.Tell(OutboundProtocol.HomesArrived.Instance);

    /// <summary>Other nodes will be the home of these shards soon.</summary>
    internal Task LeaveAsync(ImmutableHashSet<int> shards)
    {
        _actor?.Tell(new OutboundProtocol.Leaving(shards));
        return _courier?.HandOverAsync(shards) ?? Task.CompletedTask;
    }

    /// <summary>Other nodes have become the home of domains: what is being said to their hosts is finished.</summary>
    internal void HomesLeft() => _actor?.Tell(OutboundProtocol.HomesLeft.Instance);
}
