using System.Collections.Immutable;
using Akka.Actor;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Actors.Shards;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Limits;

/// <summary>
/// Exchanges permit reports between nodes, one actor per node. A node reports when a shard's new owner asks, when a
/// link comes up, and periodically, which corrects the count after a lost release. One report covers all shards of an
/// owner, so it goes to that node and not to each entity.
/// </summary>
internal sealed class PermitReporter : ReceiveActor, IWithTimers
{
    /// <summary>The permits in one part of a report, which then takes about 40 KB.</summary>
    private const int PermitsPerPart = 1000;

    /// <summary>
    /// A periodic round reports to only this many other owners, in turn, so that the messages do not grow with the
    /// square of the nodes.
    /// </summary>
    private const int OwnersPerRound = 2;

    /// <summary>Releases get lost when a shard moves or a link fails. This many rounds then go to all owners.</summary>
    private const int FullRoundsAfterChange = 2;

    private static readonly TimeSpan GatherInterval = TimeSpan.FromMilliseconds(50);

    private readonly SourceDependencies _dependencies;
    private readonly EntityRelay _relay;
    private readonly PermitReports _reports;
    private readonly HeldPermits _held;
    private readonly LimitsMetrics _metrics;
    private readonly ShardHome[] _owners = new ShardHome[MailboxId.Shards];
    private readonly List<ShardReports> _begun = [];
    private int _fullRounds;
    private int _nextOwner;

    public PermitReporter(SourceDependencies dependencies, HeldPermits held, LimitsMetrics metrics)
    {
        (_dependencies, _relay, _reports, _held, _metrics) =
            (dependencies, dependencies.Shards.Relay!, dependencies.Reports!, held, metrics);
        Receive<Tick>(tick => tick == Tick.Report, _ => ReportRound());
        Receive<Tick>(tick => tick == Tick.HomesChanged, _ => Report(HasMovedWithPermits));
        Receive<Tick>(tick => tick == Tick.NodesChanged, _ => ForgetDeadNodes());
        Receive<Tick>(tick => tick == Tick.Gather, _ => Gather());
        Receive<Tick>(_ => AskForNewShards());
        Receive<ShardReports>(OnBegan);
        Receive<Linked>(linked => OnLinked(linked.Peer));
        Receive<Changed>(changed => Report((shard, _) => shard == changed.Shard));
        Receive<Left>(left => Wake([.. left.Shards.Select(static shard => shard.Shard)]));
        Receive<Wanted>(wanted => Send(wanted.By, [.. Read(wanted.Shards)]));
        Receive<Arrived>(arrived => Settle(arrived.Shards, arrived.IsStale, SourceState.BitOf(arrived.From)));
    }

    public enum Tick
    {
        Report,
        HomesChanged,
        NodesChanged,
        Gather,
        AskForNewShards,
    }

    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>
    /// Applies a report. It runs on the network's thread, so that a release sent after the report does not overtake it.
    /// </summary>
    public static Arrived Apply(PermitReports reports, NodePeer from, HeldPermitsReport report)
    {
        var permits = report.Permits
            .Select(static row => (Source: LimitKey.Of(row.Subject), Row: row))
            .Where(static one => one.Source is not null)
            .Select(static one => new ReportedPermit(
                one.Source!.Value, one.Row.Binding, one.Row.Connection, one.Row.IsPending))
            .ToLookup(static permit => permit.Source.Shard);
        var (completed, isStale) = (ImmutableArray.CreateBuilder<ShardReports>(), false);
        foreach (var shard in reports.IsDead(from) ? [] : Read(report.Shards))
        {
            if (reports.Find(shard.Shard) is { } own && own.Shard == shard)
            {
                isStale |= own.Apply(from, report.Version, report.Parts, permits[shard.Shard]);
                if (own.ReportedVersion(from) == report.Version)
                {
                    completed.Add(own);
                }
            }
        }

        return new(from, completed.DrainToImmutable(), isStale);
    }

    protected override void PreStart()
    {
        Timers.StartPeriodicTimer(Tick.Report, Tick.Report, _dependencies.Options.ReportInterval);
        Gather();
    }

    private static IEnumerable<ShardEpoch> Read(ReportRequest? shards) => shards is null
        ? []
        : shards.Shards.Zip(shards.Epochs).Where(static one => one.First < MailboxId.Shards)
            .Select(static one => new ShardEpoch(new ShardId(0, (int)one.First), one.Second));

    private static ReportRequest Write(ImmutableArray<ShardEpoch> shards) => new()
    {
        Shards = { shards.Select(static shard => (uint)shard.Shard.Number) },
        Epochs = { shards.Select(static shard => shard.Epoch) },
    };

    private bool HasMovedWithPermits(ShardId shard, ShardHome owner)
    {
        var hasMoved = _owners[shard.Number] != owner;
        _owners[shard.Number] = owner;
        _fullRounds = hasMoved ? FullRoundsAfterChange : _fullRounds;
        return hasMoved && owner.Kind == HomeKind.There && _held.HasAny(shard);
    }

    private void OnLinked(NodePeer peer)
    {
        _fullRounds = FullRoundsAfterChange;
        Report((_, owner) => owner.Peer == peer);
        Ask(_reports.All);
    }

    /// <summary>
    /// Shards arrive in groups. Those that are queued behind this one are asked for together with it.
    /// </summary>
    private void OnBegan(ShardReports shard)
    {
        _begun.Add(shard);
        if (_begun.Count == 1)
        {
            Self.Tell(Tick.AskForNewShards);
        }
    }

    private void AskForNewShards()
    {
        Ask(_begun);
        Wake([.. _begun.Select(static shard => shard.Shard.Shard)]);
        _begun.Clear();
        GatherLater();
    }

    private void ReportRound()
    {
        var due = ShardsByOwner(static (_, _) => true);
        if (_fullRounds == 0 && due.Count > OwnersPerRound)
        {
            var others = due.Keys.Where(owner => owner != _relay.Owners.Self).ToList();
            _nextOwner = (_nextOwner + OwnersPerRound) % others.Count;
            for (var skipped = OwnersPerRound; skipped < others.Count; skipped++)
            {
                due.Remove(others[(_nextOwner + skipped) % others.Count]);
            }
        }

        _fullRounds = Math.Max(_fullRounds - 1, 0);
        Send(due);
    }

    private void Report(Func<ShardId, ShardHome, bool> isDue) => Send(ShardsByOwner(isDue));

    private void Send(OrderedDictionary<NodePeer, List<ShardEpoch>> due)
    {
        foreach (var (owner, shards) in due)
        {
            Send(owner, [.. shards]);
        }
    }

    private OrderedDictionary<NodePeer, List<ShardEpoch>> ShardsByOwner(Func<ShardId, ShardHome, bool> isDue)
    {
        // This runs after every move of a shard group, and usually finds nothing.
        OrderedDictionary<NodePeer, List<ShardEpoch>> due = [];
        for (var number = 0; number < MailboxId.Shards; number++)
        {
            var shard = new ShardId(0, number);
            var home = _relay.Owners.Find(shard);
            if (home.Kind is HomeKind.Here or HomeKind.There && isDue(shard, home))
            {
                var owner = home.Kind == HomeKind.Here ? _relay.Owners.Self : home.Peer;
                if (!due.TryGetValue(owner, out var shards))
                {
                    due.Add(owner, shards = []);
                }

                shards.Add(new(shard, home.Epoch));
            }
        }

        return due;
    }

    private void Send(NodePeer owner, ImmutableArray<ShardEpoch> shards)
    {
        var (version, permits) = _held.Report(shards.Select(static shard => shard.Shard));
        var covered = Write(shards);
        var parts = permits.Chunk(PermitsPerPart).DefaultIfEmpty([]).ToArray();
        foreach (var part in parts)
        {
            var report = new HeldPermitsReport { Version = version, Parts = (uint)parts.Length, Shards = covered };
            report.Permits.AddRange(part.Select(static permit => new HeldPermitRow
            {
                Subject = permit.Source.ToWire(),
                Binding = permit.Binding,
                Connection = permit.Connection,
                IsPending = permit.IsPending,
            }));
            _metrics.ReportSent();
            _relay.Tell(owner, report);
        }
    }

    private void Ask(IEnumerable<ShardReports> shards)
    {
        foreach (var node in shards.SelectMany(static shard => shard.Missing(), static (shard, node) => (shard, node))
            .GroupBy(static one => one.node, static one => one.shard.Shard))
        {
            _relay.Tell(node.Key, Write([.. node]));
        }
    }

    /// <summary>Repeats the requests for missing reports, until the shards have waited long enough.</summary>
    private void Gather()
    {
        ImmutableArray<ShardReports> gathering =
            [.. _reports.All.Where(static shard => shard.Ownership == ShardOwnership.Gathering)];
        Ask(_reports.All);
        Settle(gathering, isStale: false);
        if (!gathering.IsEmpty)
        {
            GatherLater();
        }
    }

    private void GatherLater()
    {
        if (!Timers.IsTimerActive(Tick.Gather))
        {
            Timers.StartSingleTimer(Tick.Gather, Tick.Gather, GatherInterval);
        }
    }

    private void ForgetDeadNodes()
    {
        ImmutableArray<ShardReports> shards = [.. _reports.All];
        foreach (var shard in shards)
        {
            shard.Forget(_reports.IsDead);
        }

        Settle(shards, isStale: false);
    }

    private void Settle(ImmutableArray<ShardReports> shards, bool isStale, uint holders = SourceState.AllHolders)
    {
        // A node that is only slow will still report, and one that is leaving or dead will be marked as down.
        var timeout = _relay.HandOffs.IsMember ? _relay.HandOffs.Timeout : TimeSpan.Zero;
        foreach (var shard in shards)
        {
            var age = _relay.Time.GetElapsedTime(shard.Since);
            if (shard.Settle(isOverdue: age >= _dependencies.Options.GatherTime && age >= timeout))
            {
                _metrics.Gathered(age, isWhole: shard.Ownership == ShardOwnership.Complete);
            }
        }

        Wake([.. shards.Select(static shard => shard.Shard.Shard)], holders);
        if (isStale)
        {
            GatherLater();
        }
    }

    /// <summary>
    /// Makes the running entities read the reports, and starts an entity for every other reported source.
    /// </summary>
    /// <param name="holders">
    /// The nodes whose permits may have changed. Waking the other entities too would make every node's work grow with
    /// the connections of the whole cluster.
    /// </param>
    private void Wake(HashSet<ShardId> shards, uint holders = SourceState.AllHolders)
    {
        foreach (var group in shards.Select(ShardGroup.Of).Distinct())
        {
            foreach (var entity in _dependencies.Live.Find(
                group, entity => (entity.Interests & holders) != 0 && shards.Contains(entity.Shard)))
            {
                entity.Actor.Tell(SourceProtocol.CheckReports.Instance, ActorRefs.NoSender);
            }
        }

        foreach (var source in shards.SelectMany(shard => _reports.Find(shard)?.Untaken(holders) ?? []))
        {
            _relay.Tell(EntityAddress.Of(source), SourceProtocol.CheckReports.Instance);
        }
    }

    public sealed record Linked(NodePeer Peer);

    /// <summary>This node has taken a permit in the shard without a grant.</summary>
    public sealed record Changed(ShardId Shard);

    public sealed record Left(ImmutableArray<ShardEpoch> Shards);

    public sealed record Wanted(NodePeer By, ReportRequest Shards);

    /// <param name="Shards">The shards whose report is complete with this part.</param>
    /// <param name="IsStale">True if a release has overtaken the report, so another one is needed.</param>
    public sealed record Arrived(NodePeer From, ImmutableArray<ShardReports> Shards, bool IsStale);
}
