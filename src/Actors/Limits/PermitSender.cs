using Akka.Actor;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;
using Envelope = MailCluster.Actors.Cluster.Wire.Envelope;

namespace MailCluster.Actors.Limits;

/// <summary>
/// Reports this node's connection permits to the shard owners, and requests other nodes' reports when this node takes a
/// shard. Reports are sent in small, paced frames, because admission requests queue behind them.
/// </summary>
internal sealed class PermitSender : ReceiveActor, IWithTimers
{
    /// <summary>
    /// Frames sent to one node per step. With <see cref="ReportQueue.FrameOctets"/> this gives 6 MB/s.
    /// </summary>
    private const int FramesPerPace = 8;

    private const string ReportTimer = "report";
    private const string PaceTimer = "pace";
    private const string GatherTimer = "gather";

    private static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan GatherLook = TimeSpan.FromMilliseconds(50);

    private readonly ShardAsks _asks;
    private readonly HeldPermits _held;
    private readonly KnownPermits _known;
    private readonly LimitPeers _peers;
    private readonly SourceLimitOptions _options;
    private readonly LimitsMetrics _metrics;
    private readonly List<ReportQueue> _queues = [];
    private readonly ShardHome[] _homes = new ShardHome[MailboxId.Shards];

    public PermitSender(
        ShardAsks asks, HeldPermits held, KnownPermits known, LimitPeers peers, SourceLimitOptions options,
        LimitsMetrics metrics)
    {
        (_asks, _held, _known, _peers, _options, _metrics) = (asks, held, known, peers, options, metrics);
        On<DispatcherProtocol.HomesChanged>(_ => ReportChanged());
        On<DispatcherProtocol.Linked>(linked =>
        {
            ReportTo(linked.Peer);
            Want(Enumerable.Range(0, MailboxId.Shards), linked.Peer);
        });
        On<DispatcherProtocol.Wanted>(wanted =>
        {
            foreach (var shard in wanted.Shards)
            {
                QueueOf(wanted.Peer).Add(shard);
            }
        });
        On<DispatcherProtocol.Gather>(gather =>
        {
            Want(gather.Shards, null);
            LookLater();
        });
        On<DispatcherProtocol.Moved>(moved =>
        {
            foreach (var part in moved.Parts)
            {
                QueueOf(moved.To).Add(part);
            }
        });
        On<DispatcherProtocol.ReportAll>(_ => ReportAll());
        On<DispatcherProtocol.LookAtGathering>(_ => LookAtGathering());
        On<DispatcherProtocol.SendMore>(_ => { });
    }

    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(
        ShardAsks asks, HeldPermits held, KnownPermits known, LimitPeers peers, SourceLimitOptions options,
        LimitsMetrics metrics) =>
        Akka.Actor.Props.Create<PermitSender>(asks, held, known, peers, options, metrics);

    protected override void PreStart()
    {
        Timers.StartPeriodicTimer(ReportTimer, new DispatcherProtocol.ReportAll(), _options.ReportInterval);

        // After a restart the queued work is lost, so start from scratch.
        LookAtGathering();
        ReportAll();
        Send();
    }

    /// <summary>Handles a message, then sends what is queued: any message may have added to it.</summary>
    private void On<TMessage>(Action<TMessage> handle) => Receive<TMessage>(message =>
    {
        handle(message);
        Send();
    });

    private void ReportAll()
    {
        for (var shard = 0; shard < MailboxId.Shards; shard++)
        {
            if (HomeOf(shard) is { Kind: HomeKind.There } home)
            {
                QueueOf(home.Peer).Add(shard);
            }
        }
    }

    private void ReportTo(NodePeer peer)
    {
        for (var shard = 0; shard < MailboxId.Shards; shard++)
        {
            if (HomeOf(shard) is { Kind: HomeKind.There } home && home.Peer == peer)
            {
                QueueOf(peer).Add(shard);
            }
        }
    }

    private void ReportChanged()
    {
        for (var shard = 0; shard < MailboxId.Shards; shard++)
        {
            var home = HomeOf(shard);
            if (home.Kind == HomeKind.There && home != _homes[shard])
            {
                QueueOf(home.Peer).Add(shard);
            }

            _homes[shard] = home;
        }
    }

    /// <param name="only">The only node to ask, or null to ask every node that has not reported.</param>
    private void Want(IEnumerable<int> shards, NodePeer? only)
    {
        foreach (var wanted in _known.Awaited(shards).GroupBy(one => one.Peer, one => (uint)one.Shard))
        {
            if (only is null || only == wanted.Key)
            {
                _asks.Tell(wanted.Key, new Envelope { WantPermits = new WantPermits { Shards = { wanted } } });
            }
        }
    }

    private void LookAtGathering()
    {
        _peers.Settle(_known.SettleOverdue(out var gathering));
        if (!gathering.IsEmpty)
        {
            Want(gathering, null);
            LookLater();
        }
    }

    private void LookLater()
    {
        if (!Timers.IsTimerActive(GatherTimer))
        {
            Timers.StartSingleTimer(GatherTimer, new DispatcherProtocol.LookAtGathering(), GatherLook);
        }
    }

    private void Send()
    {
        if (Timers.IsTimerActive(PaceTimer))
        {
            return;
        }

        var isRest = false;
        foreach (var queue in _queues)
        {
            for (var frames = 0; frames < FramesPerPace && !queue.IsEmpty; frames++)
            {
                if (!TrySend(queue))
                {
                    break;
                }
            }

            isRest |= !queue.IsEmpty;
        }

        _queues.RemoveAll(queue => queue.IsEmpty && !_asks.Links.IsUp(queue.To));
        if (isRest)
        {
            Timers.StartSingleTimer(PaceTimer, new DispatcherProtocol.SendMore(), Pace);
        }
    }

    private bool TrySend(ReportQueue queue)
    {
        if (!_asks.Links.IsUp(queue.To))
        {
            // The link is down. A full report is sent when it comes up.
            queue.Clear();
            return false;
        }

        lock (_held.Gate)
        {
            var frame = queue.Next(_held);
            if (_asks.Tell(queue.To, frame))
            {
                _metrics.ReportSent();
                return true;
            }

            queue.PutBack(frame);
            return false;
        }
    }

    private ShardHome HomeOf(int shard) => _asks.Homes.Find(new ShardId(0, shard));

    private ReportQueue QueueOf(NodePeer peer)
    {
        var queue = _queues.Find(queue => queue.To == peer);
        if (queue is null)
        {
            _queues.Add(queue = new ReportQueue(peer));
        }

        return queue;
    }
}
