using System.Collections.Immutable;
using Akka.Actor;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Outbound;

/// <summary>
/// Knows when what waits for hosts elsewhere is due, of the domains that this node is home of, and starts an actor for
/// each that is. It is told of what arrives and reads the store when homes come and at long intervals only.
/// </summary>
internal sealed class OutboundActor : UntypedActor, IWithTimers
{
    private const int LookPageMax = 2000;

    /// <summary>Unreachable domains that are tried again without a pause between them.</summary>
    private const int ProbesAtOnce = 8;

    private static readonly TimeSpan FailedLookPause = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RestartPause = TimeSpan.FromSeconds(30);

    private readonly DomainParts _parts;
    private readonly IShardHomes _homes;
    private readonly Dictionary<string, Active> _active = [];
    private readonly Dictionary<IActorRef, string> _domains = [];
    private readonly Dictionary<string, Planned> _planned = [];

    // May name a domain more than once: the entry that is in _planned counts.
    private readonly PriorityQueue<string, long> _due = new();

    /// <summary>The same for unreachable domains whose rest ends; they are started one after another.</summary>
    private readonly PriorityQueue<string, long> _rested = new();

    /// <summary>Ticks before which none of <see cref="_rested"/> is started.</summary>
    private long _nextProbe;
    private ImmutableHashSet<int> _leaving = [];
    private bool _isLooking;
    private bool _looksAgain;
    private DateTimeOffset _nextLook;
    private DateTimeOffset _wakes = DateTimeOffset.MaxValue;

    public OutboundActor(DomainParts parts, IShardHomes homes)
    {
        (_parts, _homes) = (parts, homes);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(DomainParts parts, IShardHomes homes) =>
        Akka.Actor.Props.Create<OutboundActor>(parts, homes);

    protected override SupervisorStrategy SupervisorStrategy() =>
        new OneForOneStrategy(static _ => Directive.Stop);

    protected override void PreStart()
    {
        // What an earlier process left.
        _nextLook = _parts.Time.GetUtcNow() + _parts.Options.FirstLookDelay;
        if (_parts.Options.FirstLookDelay == TimeSpan.Zero)
        {
            LookSoon();
        }

        WakeInTime();
    }

    /// <summary>Whatever it is told, something may be due then.</summary>
    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case OutboundProtocol.Arrived arrived:
                TellOrStart(arrived.Queue, arrived);
                break;
            case OutboundProtocol.Retry retry:
                _planned.Remove(retry.Queue.Domain);
                TellOrStart(retry.Queue, retry);
                break;
            case OutboundProtocol.Withdrawn withdrawn:
                if (_active.TryGetValue(withdrawn.Queue.Domain, out var active))
                {
                    active.Actor.Tell(withdrawn);
                }

                break;
            case OutboundProtocol.HomesArrived:
                _leaving = [];
                LookSoon();
                break;
            case OutboundProtocol.Leaving leaving:
                _leaving = leaving.Shards;
                StopForeign();
                break;
            case OutboundProtocol.HomesLeft:
                _leaving = [];
                StopForeign();
                break;
            case OutboundProtocol.Wake:
                _wakes = DateTimeOffset.MaxValue;
                if (_nextLook <= _parts.Time.GetUtcNow())
                {
                    LookSoon();
                }

                break;
            case OutboundProtocol.Looked looked:
                OnLooked(looked);
                break;
            case OutboundProtocol.Finished finished:
                OnFinished(finished);
                break;
            case Terminated ended:
                if (_domains.Remove(ended.ActorRef, out var domain))
                {
                    // It failed: what it was told of is in the store.
                    _active.Remove(domain);
                    Plan(domain, _parts.Time.GetUtcNow() + RestartPause, restsUntil: default);
                }

                break;
            default:
                Unhandled(message);
                return;
        }

        StartDue();
        WakeInTime();
    }

    private void TellOrStart(QueueKey queue, object message)
    {
        var domain = queue.Domain;
        if (!IsHome(domain))
        {
            return;
        }

        if (_active.TryGetValue(domain, out var active))
        {
            _active[domain] = active with { Told = active.Told + 1 };
            active.Actor.Tell(message);
        }
        else if (_planned.TryGetValue(domain, out var planned) && planned.IsProbe
            && planned.At < _parts.Time.GetUtcNow())
        {
            // Its rest is over: new mail does not wait for the probes of other domains.
            Plan(domain, _parts.Time.GetUtcNow(), planned.RestsUntil);
        }
        else
        {
            PlanQueue(queue, _parts.Time.GetUtcNow());
        }
    }

    private void OnFinished(OutboundProtocol.Finished finished)
    {
        if (!_active.TryGetValue(finished.Domain, out var active) || !active.Actor.Equals(Sender)
            || active.Told != finished.Heard)
        {
            return;
        }

        Stop(finished.Domain);
        if (finished.Next is { } next)
        {
            Plan(finished.Domain, next, finished.RestsUntil);
        }
    }

    private void OnLooked(OutboundProtocol.Looked looked)
    {
        _isLooking = false;
        if (looked.Page is not { } page)
        {
            _nextLook = _parts.Time.GetUtcNow() + FailedLookPause;
            return;
        }

        foreach (var trouble in page.Troubles)
        {
            if (_planned.GetValueOrDefault(trouble.Domain).RestsUntil == default)
            {
                Plan(trouble.Domain, trouble.NextAttempt, restsUntil: trouble.NextAttempt);
            }
        }

        foreach (var (queue, next) in page.Queues)
        {
            PlanQueue(queue, next);
        }

        if (_looksAgain || page.Next is not null)
        {
            Look(_looksAgain ? null : page.Next);
        }
    }

    private void LookSoon()
    {
        _looksAgain = _isLooking;
        if (!_isLooking)
        {
            Look(null);
        }
    }

    private void Look(QueueKey? from)
    {
        (_isLooking, _looksAgain) = (true, false);
        _nextLook = _parts.Time.GetUtcNow() + _parts.Options.LookInterval;
        LookAsync(from).PipeTo(
            Self, useConfigureAwait: true, success: static page => new OutboundProtocol.Looked(page),
            failure: failure =>
            {
                _parts.Courier.ReadFailed(failure);
                return new OutboundProtocol.Looked(null);
            });
    }

    private async Task<LookPage> LookAsync(QueueKey? from)
    {
        List<DomainTrouble> troubles = [];
        while (from is null)
        {
            var page = await _parts.Store.ListTroublesAsync(
                troubles.Count == 0 ? null : troubles[^1].Domain, LookPageMax, CancellationToken.None);
            troubles.AddRange(page);
            if (page.Length < LookPageMax || troubles.Count >= _parts.Options.DomainsKnownMax)
            {
                break;
            }
        }

        var queues = await _parts.Store.ListQueuesAsync(from, LookPageMax, CancellationToken.None);
        return new([.. troubles], queues, queues.Length < LookPageMax ? null : queues[^1].Queue);
    }

    private void PlanQueue(QueueKey queue, DateTimeOffset due)
    {
        var isPlanned = _planned.TryGetValue(queue.Domain, out var planned);

        // Mail that arrives does not wake hosts that cannot be reached.
        var at = due < planned.RestsUntil && !_parts.Courier.HasOwnRoute(queue) ? planned.RestsUntil : due;
        if (!isPlanned || at < planned.At)
        {
            Plan(queue.Domain, at, planned.RestsUntil);
        }
    }

    private void Plan(string domain, DateTimeOffset at, DateTimeOffset restsUntil)
    {
        if (_active.ContainsKey(domain) || !IsHome(domain)
            || (_planned.Count >= _parts.Options.DomainsKnownMax && !_planned.ContainsKey(domain)))
        {
            return;
        }

        var planned = _planned[domain] = new Planned(at, restsUntil);
        (planned.IsProbe ? _rested : _due).Enqueue(domain, at.UtcTicks);
    }

    private void StartDue()
    {
        var now = _parts.Time.GetUtcNow().UtcTicks;
        while (TryStartFirst(_due, now))
        {
        }

        // A clock that was set back does not hold up the probes.
        var pause = _parts.Options.ProbePause.Ticks;
        _nextProbe = Math.Min(_nextProbe, now + pause);
        while (_nextProbe <= now && TryStartFirst(_rested, now))
        {
            _nextProbe = Math.Max(_nextProbe, now - ((ProbesAtOnce - 1) * pause)) + pause;
        }
    }

    /// <summary>False: none of them is due, or there is no room.</summary>
    private bool TryStartFirst(PriorityQueue<string, long> domains, long now)
    {
        while (_active.Count < _parts.Options.DomainsMax && domains.TryPeek(out var domain, out var at) && at <= now)
        {
            domains.Dequeue();
            if (_planned.TryGetValue(domain, out var planned) && planned.At.UtcTicks == at)
            {
                _planned.Remove(domain);
                if (IsHome(domain))
                {
                    Start(domain, planned.RestsUntil);
                    return true;
                }
            }
        }

        return false;
    }

    /// <summary>One timer, for what is due first: a node that has nothing to send does nothing.</summary>
    private void WakeInTime()
    {
        var next = _nextLook;
        var first = Math.Min(
            _due.TryPeek(out _, out var due) ? due : long.MaxValue,
            _rested.TryPeek(out _, out var rested) ? Math.Max(rested, _nextProbe) : long.MaxValue);
        if (_active.Count < _parts.Options.DomainsMax && first < next.UtcTicks)
        {
            next = new DateTimeOffset(first, TimeSpan.Zero);
        }

        if (next < _wakes)
        {
            _wakes = next;
            var wait = next - _parts.Time.GetUtcNow();
            Timers.StartSingleTimer(
                "wake", OutboundProtocol.Wake.Instance, wait > TimeSpan.Zero ? wait : TimeSpan.Zero);
        }
    }

    private void Start(string domain, DateTimeOffset restsUntil)
    {
        var actor = Context.ActorOf(DomainActor.Props(domain, _parts, restsUntil));
        Context.Watch(actor);
        _active.Add(domain, new Active(actor, 0));
        _domains.Add(actor, domain);
    }

    private void StopForeign()
    {
        foreach (var domain in _active.Keys.Order(StringComparer.Ordinal).ToList())
        {
            if (!IsHome(domain))
            {
                Stop(domain);
            }
        }
    }

    private void Stop(string domain)
    {
        if (_active.Remove(domain, out var active))
        {
            _domains.Remove(active.Actor);
            Context.Unwatch(active.Actor);
            Context.Stop(active.Actor);
        }
    }

    private bool IsHome(string domain)
    {
        var shard = QueueKey.ShardOf(domain);
        return !_leaving.Contains(shard) && _homes.Find(new ShardId(0, shard)).Kind == HomeKind.Here;
    }

    /// <param name="Told">Arrivals that it was told of.</param>
    private readonly record struct Active(IActorRef Actor, int Told);

    private readonly record struct Planned(DateTimeOffset At, DateTimeOffset RestsUntil)
    {
        /// <summary>It is due only because its rest ends.</summary>
        public bool IsProbe => At == RestsUntil;
    }
}
