using System.Diagnostics.Metrics;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Limits;
using MailCluster.Actors.Tests.StoreConformance;
using MailCluster.Shared.Cluster;
using MailCluster.Testing;
using MailCluster.Testing.Cluster;
using Microsoft.Extensions.Logging.Abstractions;

namespace MailCluster.Actors.Tests.Limits.Cluster;

/// <summary>One incarnation of a node, with its limit actors connected to the simulated links.</summary>
internal sealed class LimitsNode : IDisposable
{
    private readonly TaskCompletionSource _crashed = new();
    private readonly NodeTime _time;
    private readonly QuietMeters _meters = new();
    private readonly Dictionary<string, long> _gauges = [];
    private readonly MeterListener _listener = new();

    public LimitsNode(
        SeededScheduler scheduler, SimulatedNetwork network, NodePeer self, ShardId[] shards,
        SourceLimitOptions options, Func<object, object?>? bug)
    {
        Self = self;
        Shards = shards;
        _time = new NodeTime(scheduler);
        Homes = new OneHome(self, shards);
        var system = SimulatedActors.Start(
            turn =>
            {
                Turns++;
                scheduler.Post(turn);
            },
            _time, NullLoggerFactory.Instance, _meters);
        var transport = new SimulatedTransport(network, self, Homes, system, _meters, NullLoggerFactory.Instance)
        {
            Alter = bug ?? (static message => message),
        };
        Links = transport.Links;
        _listener.InstrumentPublished = (instrument, self) =>
        {
            if (_meters.Owns(instrument.Meter))
            {
                self.EnableMeasurementEvents(instrument);
            }
        };
        _listener.SetMeasurementEventCallback<int>((instrument, value, _, _) => _gauges[instrument.Name] = value);
        _listener.Start();
        Limits = new SourceLimits(
            transport.Entities, options, new LimitsMetrics(_meters), NullLoggerFactory.Instance);
    }

    public NodePeer Self { get; }

    public ShardId[] Shards { get; }

    public OneHome Homes { get; }

    public SimulatedLinks Links { get; }

    public SourceLimits Limits { get; }

    /// <summary>The number of times that an actor of this node has run.</summary>
    public long Turns { get; private set; }

    public long Connections { get; set; }

    /// <summary>The connections that this node's clients were told are admitted.</summary>
    public HashSet<long> Held { get; } = [];

    public bool IsUp { get; private set; } = true;

    public Task Crashed => _crashed.Task;

    public long HeldHere => Gauge("mailcluster.limits.permits");

    public long Known => Gauge("mailcluster.limits.permits.known");

    public void Arrive(long epoch)
    {
        Homes.Set(HomeKind.Here, epoch, Self);
        Limits.Residents!.Arrived([.. Shards.Select(shard => new ShardEpoch(shard, epoch))]);
    }

    public void Crash()
    {
        IsUp = false;
        Held.Clear();
        _time.Crash();
        Dispose();
        _crashed.TrySetResult();
    }

    public void Dispose()
    {
        _listener.Dispose();
        _meters.Dispose();
    }

    private long Gauge(string name)
    {
        _listener.RecordObservableInstruments();
        return _gauges[name];
    }
}
