using System.Collections.Immutable;
using Akka.Actor;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Actors.Runtime;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Limits;

/// <summary>Passes changes of the cluster, and other nodes' messages, to the <see cref="PermitReporter"/>.</summary>
internal sealed class LimitResidents : IShardResidents
{
    private readonly SourceDependencies _dependencies;
    private readonly PermitReports _reports;
    private readonly IActorRef _reporter;

    public LimitResidents(SourceDependencies dependencies, HeldPermits held, LimitsMetrics metrics)
    {
        (_dependencies, _reports) = (dependencies, dependencies.Reports!);
        var relay = dependencies.Shards.Relay!;
        _reporter = relay.System.ActorOf(Props.Create<PermitReporter>(dependencies, held, metrics), "permits");
        _reports.Began += _reporter.Answer;
        relay.Owners.Changed += () => _reporter.Answer(PermitReporter.Tick.HomesChanged);
        relay.LinkUp += peer => _reporter.Answer(new PermitReporter.Linked(peer));
        relay.Handle<ReportRequest>((sent, shards) => _reporter.Answer(new PermitReporter.Wanted(sent.From, shards)));
        relay.Handle<HeldPermitsReport>((sent, report) =>
        {
            metrics.ReportReceived();
            _reporter.Answer(PermitReporter.Apply(_reports, sent.From, report));
        });
        relay.Handle<PlaceFreed>((_, freed) =>
        {
            if (LimitKey.Of(freed.Subject) is { } source)
            {
                dependencies.Refusals.Free(source);
            }
        });
        metrics.Observe(() => _reports.Known, () => _reports.Silent);
    }

    /// <summary>Reports a shard's permits to its owner, which does not know about one of them.</summary>
    public void ReportSoon(ShardId shard) => _reporter.Answer(new PermitReporter.Changed(shard));

    public void NodesChanged(ImmutableArray<NodeRow> nodes)
    {
        if (_reports.SetNodes(nodes))
        {
            _reporter.Answer(PermitReporter.Tick.NodesChanged);
        }
    }

    public void Arrived(ImmutableArray<ShardEpoch> shards)
    {
        foreach (var shard in shards)
        {
            _reports.Find(shard.Shard);
        }
    }

    /// <summary>Completes at once: sources write nothing to the store, and check ownership for each request.</summary>
    public Task LeaveAsync(ImmutableArray<ShardEpoch> shards, CancellationToken cancellationToken) =>
        Task.CompletedTask;

    public void Left(ImmutableArray<ShardEpoch> shards)
    {
        foreach (var shard in shards)
        {
            _reports.Remove(shard.Shard);
        }

        // A hand-off has stopped these entities just as they passivated, so no further instance takes their state.
        foreach (var id in _dependencies.Suspended.Keys)
        {
            if (shards.Any(shard => shard.Shard == LimitKey.OfEntityId(id).Shard)
                && _dependencies.Suspended.TryRemove(id, out var state))
            {
                SourceActor.Discard(state, _dependencies);
            }
        }

        _reporter.Answer(new PermitReporter.Left(shards));
    }
}
