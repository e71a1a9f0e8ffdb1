using System.Collections.Immutable;
using Akka.Actor;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Outbound;

/// <summary>
/// Schedules outbound delivery for the domains that this node owns. It tracks when each domain is due and then starts
/// an actor for it. It is notified of new mail, so it scans the store only when it gains shards and at long intervals.
/// </summary>
internal sealed class OutboundActor : UntypedActor, IWithTimers
{
    private const int LookPageMax = 2000;

    /// <summary>The number of unreachable domains that may be retried in a burst, without a pause.</summary>
    private const int ProbesAtOnce = 8;

    private static readonly TimeSpan FailedLookPause = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RestartPause = TimeSpan.FromSeconds(30);

    private readonly DomainDependencies _dependencies;
    private readonly IShardHomes _owners;
    private readonly Dictionary<string, Active> _active = [];
    private readonly Dictionary<IActorRef, string> _domains = [];
    private readonly Dictionary<string, Planned> _planned = [];

    // A domain may appear more than once. Only the entry that matches _planned is valid.
    private readonly PriorityQueue<string, long> _due = new();

    /// <summary>
    /// A second queue, for unreachable domains by the end of their backoff. They are started at a limited rate.
    /// </summary>
    private readonly PriorityQueue<string, long> _rested = new();

    /// <summary>The earliest time, in ticks, at which the next domain in <see cref="_rested"/> may start.</summary>
    private long _nextProbe;
    private ImmutableHashSet<int> _leaving = [];
    private bool _isLooking;
    private bool _looksAgain;
    private DateTimeOffset _nextLook;
    private DateTimeOffset _wakes = DateTimeOffset.MaxValue;

    public OutboundActor(DomainDependencies dependencies, IShardHomes owners)
    {
        (_dependencies, _owners) = (dependencies, owners);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(DomainDependencies dependencies, IShardHomes owners) =>
        Akka.Actor.Props.Create<OutboundActor>(dependencies, owners);

    protected override SupervisorStrategy SupervisorStrategy() =>
        new OneForOneStrategy(static _ => Directive.Stop);

    protected override void PreStart()
    {
        // Schedule the scan for mail that an earlier process left in the queue.
        _nextLook = _dependencies.Time.GetUtcNow() + _dependencies.Options.FirstLookDelay;
        if (_dependencies.Options.FirstLookDelay == TimeSpan.Zero)
        {
            LookSoon();
        }

        WakeInTime();
    }

    /// <summary>Handles a message, then starts the domains that are due.</summary>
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
            case OutboundProtocol.ShardsAcquired:
                _leaving = [];
                LookSoon();
                break;
            case OutboundProtocol.Leaving leaving:
                _leaving = leaving.Shards;
                StopForeign();
                break;
            case OutboundProtocol.ShardsReleased:
                _leaving = [];
                StopForeign();
                break;
            case OutboundProtocol.Wake:
                _wakes = DateTimeOffset.MaxValue;
                if (_nextLook <= _dependencies.Time.GetUtcNow())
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
                    // The domain's actor crashed. Its mail is still in the store, so restart it later.
                    _active.Remove(domain);
                    Plan(domain, _dependencies.Time.GetUtcNow() + RestartPause, backoffUntil: default);
                }

                break;
            default:
                Unhandled(message);
                return;
        }

        StartDue(message as OutboundProtocol.Arrived);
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
            _active[domain] = active with { NotificationsSent = active.NotificationsSent + 1 };
            active.Actor.Tell(message);
        }
        else if (_planned.TryGetValue(domain, out var planned) && planned.IsProbe
            && planned.At < _dependencies.Time.GetUtcNow())
        {
            // The domain's backoff has ended. New mail does not wait for the probes of other domains.
            Plan(domain, _dependencies.Time.GetUtcNow(), planned.BackoffUntil);
        }
        else
        {
            PlanQueue(queue, _dependencies.Time.GetUtcNow());
        }
    }

    private void OnFinished(OutboundProtocol.Finished finished)
    {
        if (!_active.TryGetValue(finished.Domain, out var active) || !active.Actor.Equals(Sender)
            || active.NotificationsSent != finished.NotificationsReceived)
        {
            return;
        }

        Stop(finished.Domain);
        if (finished.Next is { } next)
        {
            Plan(finished.Domain, next, finished.BackoffUntil);
        }
    }

    private void OnLooked(OutboundProtocol.Looked looked)
    {
        _isLooking = false;
        if (looked.Page is not { } page)
        {
            _nextLook = _dependencies.Time.GetUtcNow() + FailedLookPause;
            return;
        }

        foreach (var failure in page.Failures)
        {
            if (_planned.GetValueOrDefault(failure.Domain).BackoffUntil == default)
            {
                Plan(failure.Domain, failure.NextAttempt, backoffUntil: failure.NextAttempt);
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
        _nextLook = _dependencies.Time.GetUtcNow() + _dependencies.Options.LookInterval;
        _looksAgain = _isLooking;
        if (!_isLooking)
        {
            Look(null);
        }
    }

    private void Look(QueueKey? from)
    {
        (_isLooking, _looksAgain) = (true, false);
        LookAsync(from).PipeTo(
            Self, useConfigureAwait: true, success: static page => new OutboundProtocol.Looked(page),
            failure: failure =>
            {
                _dependencies.Dispatcher.ReadFailed(failure);
                return new OutboundProtocol.Looked(null);
            });
    }

    private async Task<LookPage> LookAsync(QueueKey? from)
    {
        await _dependencies.Rates.ReadAsync();
        List<DomainTrouble> failures = [];
        while (from is null)
        {
            var page = await _dependencies.Store.ListTroublesAsync(
                failures.Count == 0 ? null : failures[^1].Domain, LookPageMax, CancellationToken.None);
            failures.AddRange(page);
            if (page.Length < LookPageMax || failures.Count >= _dependencies.Options.DomainsKnownMax)
            {
                break;
            }
        }

        // A later scan finds what is due later. Only if much is due soon is it cheaper to go from queue to queue.
        if (from is null && _dependencies.Store is IUpcomingQueues store && await store.ListUpcomingAsync(
            _dependencies.Time.GetUtcNow() + (_dependencies.Options.LookInterval * 2), LookPageMax,
            CancellationToken.None)
            is { Length: < LookPageMax } upcoming)
        {
            return new([.. failures], upcoming, null);
        }

        var queues = await _dependencies.Store.ListQueuesAsync(from, LookPageMax, CancellationToken.None);
        return new([.. failures], queues, queues.Length < LookPageMax ? null : queues[^1].Queue);
    }

    private void PlanQueue(QueueKey queue, DateTimeOffset due)
    {
        var isPlanned = _planned.TryGetValue(queue.Domain, out var planned);

        // New mail does not end the backoff of an unreachable domain.
        var at = due < planned.BackoffUntil && !_dependencies.Dispatcher.HasOwnRoute(queue)
            ? planned.BackoffUntil : due;
        if (!isPlanned || at < planned.At)
        {
            Plan(queue.Domain, at, planned.BackoffUntil);
        }
    }

    private void Plan(string domain, DateTimeOffset at, DateTimeOffset backoffUntil)
    {
        if (_active.ContainsKey(domain) || !IsHome(domain)
            || (_planned.Count >= _dependencies.Options.DomainsKnownMax && !_planned.ContainsKey(domain)))
        {
            return;
        }

        var planned = _planned[domain] = new Planned(at, backoffUntil);
        (planned.IsProbe ? _rested : _due).Enqueue(domain, at.UtcTicks);
    }

    private void StartDue(OutboundProtocol.Arrived? cause)
    {
        var now = _dependencies.Time.GetUtcNow().UtcTicks;
        while (TryStartFirst(_due, now, cause))
        {
        }

        // Cap the wait, so that a clock that was set back does not delay the probes.
        var pause = _dependencies.Options.ProbePause.Ticks;
        _nextProbe = Math.Min(_nextProbe, now + pause);
        while (_nextProbe <= now && TryStartFirst(_rested, now))
        {
            _nextProbe = Math.Max(_nextProbe, now - ((ProbesAtOnce - 1) * pause)) + pause;
        }
    }

    /// <summary>Starts the first due domain. Returns false if none is due or too many are active.</summary>
    private bool TryStartFirst(PriorityQueue<string, long> domains, long now, OutboundProtocol.Arrived? cause = null)
    {
        while (_active.Count < _dependencies.Options.DomainsMax && domains.TryPeek(out var domain, out var at)
            && at <= now)
        {
            domains.Dequeue();
            if (_planned.TryGetValue(domain, out var planned) && planned.At.UtcTicks == at)
            {
                _planned.Remove(domain);
                if (IsHome(domain))
                {
                    Start(domain, planned.BackoffUntil, cause?.Queue.Domain == domain ? cause : null);
                    return true;
                }
            }
        }

        return false;
    }

    /// <summary>
    /// Sets a single timer for the earliest due time, so that a node with nothing to send stays idle.
    /// </summary>
    private void WakeInTime()
    {
        var next = _nextLook;
        var first = Math.Min(
            _due.TryPeek(out _, out var due) ? due : long.MaxValue,
            _rested.TryPeek(out _, out var rested) ? Math.Max(rested, _nextProbe) : long.MaxValue);
        if (_active.Count < _dependencies.Options.DomainsMax && first < next.UtcTicks)
        {
            next = new DateTimeOffset(first, TimeSpan.Zero);
        }

        if (next < _wakes)
        {
            _wakes = next;
            var wait = next - _dependencies.Time.GetUtcNow();
            Timers.StartSingleTimer(
                "wake", OutboundProtocol.Wake.Instance, wait > TimeSpan.Zero ? wait : TimeSpan.Zero);
        }
    }

    private void Start(string domain, DateTimeOffset backoffUntil, OutboundProtocol.Arrived? cause)
    {
        var actor = Context.ActorOf(DomainActor.Props(domain, _dependencies, backoffUntil, cause));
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

    /// <summary>Callers drop a domain that is not ours. If only the lease is late, an early scan finds it.</summary>
    private bool IsHome(string domain)
    {
        var shard = QueueKey.ShardOf(domain);
        var kind = _owners.Find(new ShardId(0, shard)).Kind;
        if (kind == HomeKind.Unknown && _dependencies.Time.GetUtcNow() + FailedLookPause is var soon
            && soon < _nextLook)
        {
            _nextLook = soon;
        }

        return !_leaving.Contains(shard) && kind == HomeKind.Here;
    }

    /// <param name="NotificationsSent">The number of notifications sent to the actor.</param>
    private readonly record struct Active(IActorRef Actor, int NotificationsSent);

    private readonly record struct Planned(DateTimeOffset At, DateTimeOffset BackoffUntil)
    {
        /// <summary>True if the domain is due only because its backoff ends.</summary>
        public bool IsProbe => At == BackoffUntil;
    }
}
