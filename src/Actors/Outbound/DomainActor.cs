using System.Collections.Immutable;
using Akka.Actor;
using MailCluster.Actors.Sending;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Outbound;

/// <param name="Cause">The new mail for which the actor is started, or null.</param>
internal sealed record DomainStart(DateTimeOffset BackoffUntil, OutboundProtocol.Arrived? Cause);

/// <summary>
/// Decides when the queued mail for one remote domain is sent. <see cref="OutboundActor"/> starts it when mail is due.
/// Each message updates the state in <see cref="DomainTenants"/> and <see cref="DomainBackoff"/>. Then
/// <see cref="Work"/> starts the reads and delivery attempts that have become possible, and their results come back as
/// messages. If the domain's servers are unreachable, all mail is deferred, except mail on a tenant's own route.
/// </summary>
internal sealed class DomainActor : UntypedActor, IWithTimers, IDisposable
{
    private const string RefreshTimer = "refresh";
    private const string IdleTimer = "idle";
    private const string GoOnTimer = "go on";
    private const string PauseTimer = "pause";

    /// <summary>How often a busy domain asks the store whether deferred rows have become due.</summary>
    private static readonly TimeSpan RefreshInterval = TimeSpan.FromSeconds(30);

    /// <summary>The pause after a failed read, or after an attempt that has left its rows unchanged.</summary>
    private static readonly TimeSpan FailurePause = TimeSpan.FromSeconds(5);

    /// <summary>The wait for a free transfer slot, or for changed limits to be read.</summary>
    private static readonly TimeSpan ShortPause = TimeSpan.FromMilliseconds(100);

    /// <summary>The wait for a free transfer slot if the domain was unreachable at its last attempt.</summary>
    private static readonly TimeSpan ProbePause = TimeSpan.FromSeconds(1);

    /// <summary>The retry delay for a rate-limited tenant: one twelfth of the one-minute window.</summary>
    private static readonly TimeSpan RatePause = TimeSpan.FromSeconds(5);

    private readonly string _domain;
    private readonly DomainDependencies _dependencies;
    private readonly DomainBackoff _backoff;
    private readonly DomainTenants _tenants;

    /// <summary>Is cancelled when this actor stops.</summary>
    private readonly CancellationTokenSource _leaving = new();
    private int _notificationsReceived;
    private bool _isReadingQueues;

    /// <summary>True after a failed read or an attempt without a result. Only PauseOver ends it.</summary>
    private bool _isPaused;
    private bool _isIdling;
    private DateTimeOffset _resumesAt;
    private OutboundProtocol.Arrived? _cause;

    // The queue whose rows were read along with the first list of queues, and the time up to which they were due.
    private (QueueKey Queue, DateTimeOffset Until)? _firstRead;

    public DomainActor(string domain, DomainDependencies dependencies, DomainStart start)
    {
        _domain = domain;
        _dependencies = dependencies;
        _cause = start.Cause;
        _backoff = new DomainBackoff(start.BackoffUntil, dependencies.Time);
        _tenants = new DomainTenants(domain, _backoff, dependencies);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private bool IsBusy => _isReadingQueues || _isPaused || _backoff.IsRecording || _tenants.HaveWork;

    private DateTimeOffset Now => _dependencies.Time.GetUtcNow();

    public static Props Props(
        string domain, DomainDependencies dependencies, DateTimeOffset backoffUntil, OutboundProtocol.Arrived? cause) =>
        Akka.Actor.Props.Create<DomainActor>(domain, dependencies, new DomainStart(backoffUntil, cause));

    public void Dispose() => _leaving.Dispose();

    protected override void PreStart() => ReadGroup.Run(StartFirstReads);

    /// <summary>Cancels transfers that have not sent the whole message; the others wait for the reply.</summary>
    protected override void PostStop()
    {
        _leaving.Cancel();
        Dispose();
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case OutboundProtocol.Arrived arrived:
                _notificationsReceived++;
                _tenants.GetOrAdd(arrived.Queue)?.Arrived(arrived.Rows);
                break;
            case OutboundProtocol.Retry retry:
                _notificationsReceived++;
                OnRetry(retry.Queue);
                break;
            case OutboundProtocol.Withdrawn withdrawn:
                _tenants.GetOrAdd(withdrawn.Queue)?.Reload(Now);
                break;
            case OutboundProtocol.Refresh:
                Refresh();
                break;
            case OutboundProtocol.RowsRead read:
                OnRowsRead(read);
                break;
            case OutboundProtocol.QueuesRead read:
                OnQueuesRead(read);
                break;
            case OutboundProtocol.TransferEnded ended:
                OnTransferEnded(ended);
                break;
            case OutboundProtocol.FailureRead read:
                _backoff.IsFailureRecorded = read.IsRecorded;
                break;
            case OutboundProtocol.GoOn:
                break;
            case OutboundProtocol.PauseOver:
                _isPaused = false;
                break;
            case OutboundProtocol.IdleOver:
                OnIdleOver();
                break;
            case OutboundProtocol.BackoffStarted started:
                OnBackoffStarted(started.Until);
                break;
            default:
                Unhandled(message);
                return;
        }

        Work();
    }

    /// <summary>Starts the reads and transfers that are possible now, and sets timers for what must wait.</summary>
    private void Work()
    {
        var awaitsFailureRead = _backoff.IsFailureRecorded is null;
        if (awaitsFailureRead || !_dependencies.IsOwner(new ShardId(0, QueueKey.ShardOf(_domain))))
        {
            return;
        }

        if (_isPaused)
        {
            return;
        }

        if (!_tenants.TryUpdateLimits())
        {
            GoOnAfter(ShortPause);
            return;
        }

        var now = Now;
        StartReads(now);
        StartTransfers(now);
        GoOnAfterDelays(now);
        if (!IsBusy && !_isIdling)
        {
            _isIdling = true;
            Timers.StartSingleTimer(IdleTimer, OutboundProtocol.IdleOver.Instance, _dependencies.Options.IdleTime);
        }
    }

    private void StartReads(DateTimeOffset now)
    {
        foreach (var rows in _tenants)
        {
            if (rows.NeedsRead && !_tenants.IsDelayed(rows, now))
            {
                ReadRows(rows);
            }
        }
    }

    private void StartTransfers(DateTimeOffset now)
    {
        while (_tenants.NextInTurn(now) is { } rows)
        {
            var isProbe = _backoff.IsFailureRecorded is true && _tenants.UsesSharedRoute(rows);
            if (_dependencies.Slots.TryTake(rows.Queue.Tenant, rows.Pace, isProbe))
            {
                StartTransfer(rows, isProbe);
            }
            else
            {
                // No slot is free for this tenant. Pause it and continue with the others.
                rows.BackoffUntil = now + (isProbe ? ProbePause : ShortPause);
            }
        }
    }

    private void StartTransfer(TenantRows tenant, bool isProbe)
    {
        _tenants.MarkServed(tenant);
        var rows = tenant.Take(_dependencies.Options.RecipientsPerTransfer);
        var now = Now;
        tenant.Pace.Begun(now);
        var routeFailure = tenant.RouteFailureAt(now);
        _dependencies.Dispatcher.AttemptAsync(tenant.Queue, rows, routeFailure, isProbe, _leaving.Token).PipeTo(
            Self,
            useConfigureAwait: true,
            success: end => new OutboundProtocol.TransferEnded(tenant.Queue, rows, end),
            failure: failure =>
            {
                OutboundLog.SendFailed(_dependencies.Log, failure, rows[0].Body.Value, rows[0].Remote!.Queue.Domain);
                return new OutboundProtocol.TransferEnded(tenant.Queue, rows, SendEnd.Untouched.Instance);
            });
    }

    /// <summary>Sets the timer for the delay that ends first: a tenant's pause, a rate limit or the backoff.</summary>
    private void GoOnAfterDelays(DateTimeOffset now)
    {
        foreach (var rows in _tenants)
        {
            if (rows.BackoffUntil > now && (rows.HasWaiting || rows.HasMore))
            {
                GoOnAfter(rows.BackoffUntil - now);
            }
            else if (rows.HasWaiting && rows.Pace.Room(now) is { Ticks: > 0 } untilNextMinute)
            {
                // The wait is capped, because an administrator may raise the limit meanwhile.
                GoOnAfter(untilNextMinute < RatePause ? untilNextMinute : RatePause);

                // The message trace shows the reason for the delay, once for each row.
                _dependencies.Rates.Delayed(SendingLimit.DestinationRate, rows.TakeUnexplained([]));
            }
        }

        if (now < _backoff.Until)
        {
            GoOnAfter(_backoff.Until - now);
        }
    }

    /// <summary>Makes <see cref="Work"/> run again after the wait, unless the timer fires earlier anyway.</summary>
    private void GoOnAfter(TimeSpan wait)
    {
        var at = Now + wait;
        if (!Timers.IsTimerActive(GoOnTimer) || at < _resumesAt)
        {
            _resumesAt = at;
            Timers.StartSingleTimer(GoOnTimer, OutboundProtocol.GoOn.Instance, wait);
        }
    }

    /// <summary>The pause has its own timer, because that of <see cref="GoOnAfter"/> may fire earlier.</summary>
    private void Pause()
    {
        if (!_isPaused)
        {
            _isPaused = true;
            Timers.StartSingleTimer(PauseTimer, OutboundProtocol.PauseOver.Instance, FailurePause);
        }
    }

    /// <summary>
    /// Adjusts the pace and the backoff to the result of an attempt. The dispatcher has already committed any change of
    /// the rows.
    /// </summary>
    private void OnTransferEnded(OutboundProtocol.TransferEnded ended)
    {
        // A tenant with rows in transfer is never dropped from the list.
        var rows = _tenants.GetOrAdd(ended.Queue)!;
        rows.Ended(ended.Rows, isSettled: ended.End is SendEnd.Settled or SendEnd.Deferred or SendEnd.Throttled);
        switch (ended.End)
        {
            case SendEnd.Settled settled:
                OnAnswered(rows, settled);
                break;
            case SendEnd.Unreachable unreachable:
                OnUnreachable(rows, unreachable);
                break;
            case SendEnd.Throttled throttled:
                OnUnreachable(rows, throttled.Why);
                break;
            case SendEnd.Deferred:
                rows.Pace.Ended();
                break;
            case SendEnd.Crowded:
                rows.Pace.Crowded();
                break;
            case SendEnd.Untouched:
                rows.Pace.Ended();
                Pause();
                break;
            case SendEnd.TooMany:
                rows.Pace.Ended();
                rows.BackoffUntil = Now + RatePause;
                _dependencies.Rates.Delayed(SendingLimit.TenantRate, rows.TakeUnexplained(ended.Rows));
                break;
        }
    }

    private void OnAnswered(TenantRows rows, SendEnd.Settled settled)
    {
        rows.Pace.Answered(settled.IsSlowedDown);
        rows.BackoffUntil = default;
        if (_backoff.IsFailureRecorded is true && _tenants.UsesSharedRoute(rows))
        {
            _backoff.IsFailureRecorded = false;
            _dependencies.Failures.Clear(_domain);
        }
    }

    /// <summary>
    /// Starts a backoff if nothing gets through any more. It applies to the whole domain, unless the tenant has its own
    /// route.
    /// </summary>
    private void OnUnreachable(TenantRows rows, SendEnd.Unreachable unreachable)
    {
        var isRouteDown = rows.Pace.Failed();
        if (!isRouteDown)
        {
            return;
        }

        if (_tenants.UsesSharedRoute(rows))
        {
            StartBackoff(unreachable);
        }
        else
        {
            rows.RouteFailure = (unreachable, Now + _dependencies.Options.MinBackoff);
        }
    }

    private void StartBackoff(SendEnd.Unreachable unreachable)
    {
        _backoff.BeginRecording();
        _dependencies.Failures.StartBackoffAsync(_domain, unreachable).PipeTo(
            Self,
            useConfigureAwait: true,
            success: static until => new OutboundProtocol.BackoffStarted(until),
            failure: failure =>
            {
                OutboundLog.NotRead(_dependencies.Log, failure);
                return new OutboundProtocol.BackoffStarted(Now + _dependencies.Options.MinBackoff);
            });
    }

    private void OnBackoffStarted(DateTimeOffset until)
    {
        _backoff.EndRecording(until);
        foreach (var rows in _tenants)
        {
            // Rows may have expired or been marked as late.
            rows.Reload(Now);
        }

        Refresh();
    }

    private void OnRetry(QueueKey queue)
    {
        _backoff.Cancel();
        if (_tenants.GetOrAdd(queue) is { } rows)
        {
            rows.RouteFailure = null;
            rows.MarkForRead();
        }
    }

    private void OnIdleOver()
    {
        _isIdling = false;
        if (!IsBusy)
        {
            // If this read finds nothing due, the actor asks to be stopped.
            ReadQueues();
        }
    }

    /// <summary>Starts all reads that the first transfer needs together, so that none waits for another.</summary>
    private void StartFirstReads()
    {
        _dependencies.Failures.IsRecordedAsync(_domain).PipeTo(
            Self,
            useConfigureAwait: true,
            success: static isRecorded => new OutboundProtocol.FailureRead(isRecorded),
            failure: static _ => new OutboundProtocol.FailureRead(IsRecorded: true));
        Refresh();
        if (_cause is not null)
        {
            ReadRowsOf(_cause);
            _cause = null;
        }
    }

    /// <summary>Reads the queue with the new mail, without waiting for the list of the domain's queues.</summary>
    private void ReadRowsOf(OutboundProtocol.Arrived cause)
    {
        // The stored sending rules decide whether a tenant has its own route, so it cannot be added without them.
        if (!_tenants.TryUpdateLimits())
        {
            return;
        }

        if (_tenants.GetOrAdd(cause.Queue) is { } rows && !_tenants.IsInBackoff(rows))
        {
            _firstRead = (rows.Queue, Now);
            var sender = cause.Rows.FirstOrDefault()?.Envelope.Sender ?? "";
            _dependencies.Transport.Prefetch(rows.Queue, sender);
            ReadRows(rows);
        }
    }

    private void Refresh()
    {
        Timers.StartSingleTimer(RefreshTimer, OutboundProtocol.Refresh.Instance, RefreshInterval);
        foreach (var rows in _tenants)
        {
            if (rows.HasWaiting)
            {
                // The notification about a hold or removal on another node may have been lost.
                rows.Reload(Now);
            }
        }

        if (!_isReadingQueues)
        {
            ReadQueues();
        }
    }

    private void ReadRows(TenantRows rows)
    {
        var limit = rows.ReadLimit;
        rows.ReadBegins();
        _dependencies.Queues.ListDueRowsAsync(rows.Queue, limit).PipeTo(
            Self,
            useConfigureAwait: true,
            success: found => new OutboundProtocol.RowsRead(rows.Queue, found, IsAll: found.Length < limit),
            failure: failure =>
            {
                OutboundLog.NotRead(_dependencies.Log, failure);
                return new OutboundProtocol.RowsRead(rows.Queue, Rows: null, IsAll: false);
            });
    }

    private void OnRowsRead(OutboundProtocol.RowsRead read)
    {
        _tenants.GetOrAdd(read.Queue)?.ReadEnded(read.Rows, read.IsAll);
        if (read.Rows is null)
        {
            Pause();
        }
    }

    private void ReadQueues()
    {
        _isReadingQueues = true;
        _dependencies.Queues.ListQueuesAsync(_domain).PipeTo(
            Self,
            useConfigureAwait: true,
            success: static queues => new OutboundProtocol.QueuesRead(queues),
            failure: failure =>
            {
                OutboundLog.NotRead(_dependencies.Log, failure);
                return new OutboundProtocol.QueuesRead(Queues: null);
            });
    }

    private void OnQueuesRead(OutboundProtocol.QueuesRead read)
    {
        _isReadingQueues = false;
        if (read.Queues is { } queues)
        {
            ReadDueQueuesOrFinish(queues);
        }
        else
        {
            Pause();
        }

        _firstRead = null;
    }

    /// <summary>Marks the due queues for reading. If there is no work, it asks the parent to stop this actor.</summary>
    private void ReadDueQueuesOrFinish(ImmutableArray<QueueDue> queues)
    {
        var now = Now;
        DateTimeOffset? next = now < _backoff.Until ? _backoff.Until : null;
        var isAnyDue = false;
        foreach (var (queue, firstRowDue) in queues)
        {
            var waitsForBackoff = firstRowDue < _backoff.Until && !_dependencies.Transport.HasOwnRoute(queue);
            var due = waitsForBackoff ? _backoff.Until : firstRowDue;
            if (due <= now)
            {
                isAnyDue = true;
                var isAlreadyRead = _firstRead is { } read && read.Queue == queue && due <= read.Until;
                if (!isAlreadyRead)
                {
                    _tenants.GetOrAdd(queue)?.MarkForRead();
                }
            }
            else if (next is null || due < next)
            {
                next = due;
            }
        }

        // This actor holds the per-minute count, so it must stay alive until the minute is over.
        if (!isAnyDue && !IsBusy && !_tenants.AreCounting(now))
        {
            Context.Parent.Tell(new OutboundProtocol.Finished(_domain, _notificationsReceived, next, _backoff.Until));
        }
    }
}
