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
/// Sends the queued mail for one remote domain. It serves the tenants in turn and adapts its concurrency to the
/// domain's servers. If they are unreachable, all mail is deferred, except mail on a tenant's own route.
/// </summary>
internal sealed class DomainActor : UntypedActor, IWithTimers, IDisposable
{
    private const int TenantsMax = 1000;
    private const int TenantsFirstRead = 8;

    /// <summary>How often a busy domain asks the store whether deferred rows have become due.</summary>
    private static readonly TimeSpan RefreshInterval = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan BudgetPause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan ProbePause = TimeSpan.FromSeconds(1);

    /// <summary>The retry delay for a rate-limited tenant: one twelfth of the one-minute window.</summary>
    private static readonly TimeSpan RatePause = TimeSpan.FromSeconds(5);

    private readonly string _domain;
    private readonly DomainDependencies _dependencies;
    private readonly DomainLimits _limits = new();
    private readonly DomainPace _pace;
    private readonly List<TenantRows> _tenants = [];
    private readonly CancellationTokenSource _leaving = new();
    private int _turn;
    private int _notificationsReceived;
    private bool _isReadingQueues;
    private bool _isPaused;
    private bool _isRecordingBackoff;
    private bool _isIdling;

    // Whether the store has the domain in backoff. Nothing is sent while this is null (not read yet).
    private bool? _isFailureRecorded;
    private DateTimeOffset _resumesAt;
    private DateTimeOffset _backoffUntil;
    private bool _skipsBackoff;
    private OutboundProtocol.Arrived? _cause;

    // The queue whose rows were read along with the first list of queues, and the time up to which they were due.
    private (QueueKey Queue, DateTimeOffset Until)? _firstRead;

    public DomainActor(string domain, DomainDependencies dependencies, DomainStart start)
    {
        (_domain, _dependencies, (_backoffUntil, _cause)) = (domain, dependencies, start);
        _pace = new DomainPace(_limits);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private bool IsBusy =>
        _isReadingQueues || _isPaused || _isRecordingBackoff
        || _tenants.Exists(rows => !IsInBackoff(rows) && (!rows.IsIdle || rows.HasMore || rows.IsReading));

    public static Props Props(
        string domain, DomainDependencies dependencies, DateTimeOffset backoffUntil, OutboundProtocol.Arrived? cause) =>
        Akka.Actor.Props.Create<DomainActor>(domain, dependencies, new DomainStart(backoffUntil, cause));

    protected override void PreStart() => ReadGroup.Run(() =>
    {
        _dependencies.Dispatcher.HasRecordedFailureAsync(_domain).PipeTo(
            Self, useConfigureAwait: true, success: isNoted => new OutboundProtocol.FailureRead(isNoted),
            failure: static _ => new OutboundProtocol.FailureRead(IsRecorded: true));
        Refresh();

        // The rules decide whether a tenant has a route of its own, so its rows cannot be placed without them.
        if (_cause is not null && _dependencies.Rates.TryUpdate(_domain, _limits)
            && Rows(_cause.Queue) is { } rows && !IsInBackoff(rows))
        {
            _firstRead = (rows.Queue, _dependencies.Time.GetUtcNow());
            _dependencies.Dispatcher.Prefetch(rows.Queue, _cause.Rows.FirstOrDefault()?.Envelope.Sender ?? "");
            Read(rows);
        }

        _cause = null;
    });

    /// <summary>Cancels transfers that have not sent the whole message; the others wait for the reply.</summary>
    protected override void PostStop()
    {
        _leaving.Cancel();
        Dispose();
    }

    public void Dispose() => _leaving.Dispose();

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case OutboundProtocol.Arrived arrived:
                _notificationsReceived++;
                Rows(arrived.Queue)?.Arrived(arrived.Rows);
                break;
            case OutboundProtocol.Retry retry:
                _notificationsReceived++;
                (_backoffUntil, _skipsBackoff) = (default, _isRecordingBackoff);
                Rows(retry.Queue)?.RouteFailure = null;
                Rows(retry.Queue)?.Arrived([]);
                break;
            case OutboundProtocol.Withdrawn withdrawn:
                Rows(withdrawn.Queue)?.Reload(_dependencies.Time.GetUtcNow());
                break;
            case OutboundProtocol.Refresh:
                Refresh();
                break;
            case OutboundProtocol.RowsRead read:
                Rows(read.Queue)?.ReadEnded(read.Rows, read.IsAll);
                _isPaused |= read.Rows is null;
                break;
            case OutboundProtocol.QueuesRead read:
                OnQueuesRead(read);
                break;
            case OutboundProtocol.TransferEnded ended:
                OnTransferEnded(ended);
                break;
            case OutboundProtocol.FailureRead failureRead:
                _isFailureRecorded = failureRead.IsRecorded;
                break;
            case OutboundProtocol.GoOn:
                _isPaused = false;
                break;
            case OutboundProtocol.IdleOver:
                _isIdling = false;
                if (!IsBusy)
                {
                    ReadQueues();
                }

                break;
            case OutboundProtocol.BackoffStarted started:
                OnRested(started);
                break;
            default:
                Unhandled(message);
                return;
        }

        Work();
    }

    /// <summary>Mail from source pools counts against the domain's limits, and a tenant's route has its own.</summary>
    private DomainPace PaceOf(QueueKey queue) => !_dependencies.Dispatcher.HasOwnRoute(queue) ? _pace
        : _dependencies.Rates.HasPool(queue.Tenant)
        ? new DomainPace(_limits) : new DomainPace(_limits, countsAlone: true);

    private void Refresh()
    {
        Timers.StartSingleTimer("refresh", OutboundProtocol.Refresh.Instance, RefreshInterval);
        foreach (var rows in _tenants.Where(static rows => rows.HasWaiting))
        {
            // The notification about a hold or removal on another node may have been lost.
            rows.Reload(_dependencies.Time.GetUtcNow());
        }

        if (!_isReadingQueues)
        {
            ReadQueues();
        }
    }

    private void OnQueuesRead(OutboundProtocol.QueuesRead read)
    {
        (var firstRead, _firstRead, _isReadingQueues) = (_firstRead, null, false);
        if (read.Queues is not { } queues)
        {
            _isPaused = true;
            return;
        }

        var now = _dependencies.Time.GetUtcNow();
        DateTimeOffset? next = now < _backoffUntil ? _backoffUntil : null;
        var isAnyDue = false;
        foreach (var (queue, first) in queues)
        {
            var due = first < _backoffUntil && !_dependencies.Dispatcher.HasOwnRoute(queue) ? _backoffUntil : first;
            if (due <= now)
            {
                isAnyDue = true;
                if (firstRead is not { } done || done.Queue != queue || due > done.Until)
                {
                    Rows(queue)?.Arrived([]);
                }
            }
            else if (next is null || due < next)
            {
                next = due;
            }
        }

        // This actor holds the per-minute count, so it must stay alive until the minute is over.
        if (!isAnyDue && !IsBusy && !_tenants.Exists(rows => !IsInBackoff(rows) && rows.Pace.IsCounting(now)))
        {
            Context.Parent.Tell(new OutboundProtocol.Finished(_domain, _notificationsReceived, next, _backoffUntil));
        }
    }

    private void OnTransferEnded(OutboundProtocol.TransferEnded ended)
    {
        // A tenant with rows in transfer is never dropped from the list.
        var rows = Rows(ended.Queue)!;
        rows.Ended(ended.Rows, ended.End is SendEnd.Settled or SendEnd.Deferred or SendEnd.Throttled);
        switch (ended.End)
        {
            case SendEnd.Settled settled:
                rows.Pace.Answered(settled.IsSlowedDown);
                rows.BackoffUntil = default;
                if (_isFailureRecorded is true && rows.Pace == _pace)
                {
                    _isFailureRecorded = false;
                    _dependencies.Dispatcher.ClearFailure(_domain);
                }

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
                _isPaused = true;
                break;
            case SendEnd.TooMany:
                rows.Pace.Ended();
                rows.BackoffUntil = _dependencies.Time.GetUtcNow() + RatePause;
                _dependencies.Rates.Delayed(SendingLimit.TenantRate, rows.TakeUnexplained(ended.Rows));
                break;
        }
    }

    private void OnUnreachable(TenantRows rows, SendEnd.Unreachable unreachable)
    {
        if (!rows.Pace.Failed())
        {
            return;
        }

        if (rows.Pace == _pace)
        {
            StartBackoff(unreachable);
        }
        else
        {
            rows.RouteFailure = (unreachable, _dependencies.Time.GetUtcNow() + _dependencies.Options.MinBackoff);
        }
    }

    private void StartBackoff(SendEnd.Unreachable unreachable)
    {
        _isRecordingBackoff = true;
        _dependencies.Dispatcher.StartBackoffAsync(_domain, unreachable).PipeTo(
            Self, useConfigureAwait: true, success: static until => new OutboundProtocol.BackoffStarted(until),
            failure: failure =>
            {
                _dependencies.Dispatcher.ReadFailed(failure);
                return new OutboundProtocol.BackoffStarted(
                    _dependencies.Time.GetUtcNow() + _dependencies.Options.MinBackoff);
            });
    }

    private void OnRested(OutboundProtocol.BackoffStarted started)
    {
        _backoffUntil = _skipsBackoff ? default : started.Until;
        (_isRecordingBackoff, _skipsBackoff, _isFailureRecorded) = (false, false, true);
        foreach (var rows in _tenants)
        {
            // Rows may have expired or been marked as late.
            rows.Reload(_dependencies.Time.GetUtcNow());
        }

        Refresh();
    }

    private bool IsInBackoff(TenantRows rows) =>
        rows.Pace == _pace && (_isRecordingBackoff || _dependencies.Time.GetUtcNow() < _backoffUntil);

    /// <summary>Returns a tenant's rows, or null if too many tenants are active. A later refresh finds them.</summary>
    private TenantRows? Rows(QueueKey queue)
    {
        if (_tenants.Find(rows => rows.Queue == queue) is { } known)
        {
            return known;
        }

        if (_tenants.Count == TenantsMax)
        {
            _tenants.RemoveAll(static rows => !rows.HasWaiting && !rows.HasMore && !rows.IsReading && rows.IsIdle);
        }

        if (_tenants.Count == TenantsMax)
        {
            return null;
        }

        var added = new TenantRows(queue, _dependencies.Options.RowsMax, _dependencies.Time.GetUtcNow())
        {
            Pace = PaceOf(queue),
        };
        _tenants.Add(added);
        return added;
    }

    private void Work()
    {
        if (_isFailureRecorded is null || !_dependencies.IsOwner(new ShardId(0, QueueKey.ShardOf(_domain))))
        {
            return;
        }

        if (_isPaused || !_dependencies.Rates.TryUpdate(_domain, _limits))
        {
            GoOnAfter(_isPaused ? Pause : BudgetPause);
            return;
        }

        var now = _dependencies.Time.GetUtcNow();
        foreach (var rows in _tenants)
        {
            if (rows is { HasWaiting: false, HasMore: true, IsReading: false } && rows.BackoffUntil <= now
                && !IsInBackoff(rows))
            {
                Read(rows);
            }
        }

        while (NextInTurn(now) is { } rows)
        {
            var isProbe = _isFailureRecorded is true && rows.Pace == _pace;
            if (TryTakeSlot(rows, isProbe))
            {
                Send(rows, isProbe);
            }
            else
            {
                // No slot is free for this tenant. Pause it and continue with the others.
                rows.BackoffUntil = now + (isProbe ? ProbePause : BudgetPause);
            }
        }

        foreach (var rows in _tenants)
        {
            if (rows.BackoffUntil > now && (rows.HasWaiting || rows.HasMore))
            {
                GoOnAfter(rows.BackoffUntil - now);
            }
            else if (rows.HasWaiting && rows.Pace.Room(now) is { Ticks: > 0 } wait)
            {
                // An administrator may raise the limit meanwhile.
                GoOnAfter(wait < RatePause ? wait : RatePause);
                _dependencies.Rates.Delayed(SendingLimit.DestinationRate, rows.TakeUnexplained([]));
            }
        }

        if (now < _backoffUntil)
        {
            GoOnAfter(_backoffUntil - now);
        }

        if (!IsBusy && !_isIdling)
        {
            _isIdling = true;
            Timers.StartSingleTimer("idle", OutboundProtocol.IdleOver.Instance, _dependencies.Options.IdleTime);
        }
    }

    private void GoOnAfter(TimeSpan wait)
    {
        var at = _dependencies.Time.GetUtcNow() + wait;
        if (!Timers.IsTimerActive("go on") || at < _resumesAt)
        {
            _resumesAt = at;
            Timers.StartSingleTimer("go on", OutboundProtocol.GoOn.Instance, wait);
        }
    }

    private TenantRows? NextInTurn(DateTimeOffset now)
    {
        for (var step = 1; step <= _tenants.Count; step++)
        {
            var rows = _tenants[(_turn + step) % _tenants.Count];
            if (rows.HasWaiting && rows.BackoffUntil <= now && !IsInBackoff(rows) && rows.Pace.Room(now) is null)
            {
                return rows;
            }
        }

        return null;
    }

    /// <summary>Takes a transfer slot. A silent server holds one for minutes, so untested servers get few.</summary>
    /// <param name="isProbe">True if the domain was unreachable at its last attempt.</param>
    private bool TryTakeSlot(TenantRows rows, bool isProbe)
    {
        var tenant = rows.Queue.Tenant;
        if (rows.Pace is { HasAnswered: false, UnderWay: > 0 } && (isProbe || !_dependencies.Budget.HasPlenty(tenant)))
        {
            return false;
        }

        if (isProbe && !_dependencies.Probes.TryTake(tenant))
        {
            return false;
        }

        var isAccepted = _dependencies.Budget.TryTake(tenant);
        if (isProbe && !isAccepted)
        {
            _dependencies.Probes.Return(tenant);
        }

        return isAccepted;
    }

    private void Send(TenantRows from, bool isProbe)
    {
        _turn = _tenants.IndexOf(from);
        var rows = from.Take(_dependencies.Options.RecipientsPerTransfer);
        var now = _dependencies.Time.GetUtcNow();
        from.Pace.Begun(now);
        var routeFailure = from.RouteFailure is { } last && now < last.Until ? last.Why : null;
        SendAsync(from.Queue, rows, routeFailure, isProbe, _leaving.Token).PipeTo(
            Self, useConfigureAwait: true, success: end => new OutboundProtocol.TransferEnded(from.Queue, rows, end),
            failure: failure =>
            {
                _dependencies.Dispatcher.SendFailed(failure, rows);
                return new OutboundProtocol.TransferEnded(from.Queue, rows, SendEnd.Untouched.Instance);
            });
    }

    private async Task<SendEnd> SendAsync(
        QueueKey queue, ImmutableArray<SpoolRow> rows, SendEnd.Unreachable? routeFailure, bool isProbe,
        CancellationToken leaving)
    {
        try
        {
            if (rows[0].Remote!.HasFailed)
            {
                return await _dependencies.Dispatcher.ReportFailedAsync(queue, rows);
            }

            rows = await _dependencies.Dispatcher.RerouteAsync(rows);
            if (rows.IsEmpty)
            {
                return SendEnd.Deferred.Instance;
            }

            if (routeFailure is not null)
            {
                return await _dependencies.Dispatcher.DeferAsync(rows, routeFailure.Host, routeFailure.Reply);
            }

            // Mail that is stopped must not use up its tenant's rate.
            var (allowed, end) = await _dependencies.Dispatcher.AdmitAsync(rows);
            return end ?? (await _dependencies.Rates.TryTakeAsync(rows[0].Remote!)
                ? await _dependencies.Dispatcher.SendAsync(queue, allowed, leaving) : SendEnd.TooMany.Instance);
        }
        finally
        {
            // Release the slots here, because the actor may be stopped before the transfer ends.
            _dependencies.Budget.Return(queue.Tenant);
            if (isProbe)
            {
                _dependencies.Probes.Return(queue.Tenant);
            }
        }
    }

    private void Read(TenantRows rows)
    {
        var limit = rows.ReadLimit;
        rows.ReadBegins();
        _dependencies.Store.ListDueAsync(rows.Queue, _dependencies.Time.GetUtcNow(), limit, CancellationToken.None)
            .AsTask().PipeTo(
            Self, useConfigureAwait: true,
            success: found => new OutboundProtocol.RowsRead(rows.Queue, found, found.Length < limit),
            failure: failure =>
            {
                _dependencies.Dispatcher.ReadFailed(failure);
                return new OutboundProtocol.RowsRead(rows.Queue, null, IsAll: false);
            });
    }

    private void ReadQueues()
    {
        _isReadingQueues = true;
        ReadQueuesAsync().PipeTo(
            Self, useConfigureAwait: true, success: queues => new OutboundProtocol.QueuesRead(queues),
            failure: failure =>
            {
                _dependencies.Dispatcher.ReadFailed(failure);
                return new OutboundProtocol.QueuesRead(null);
            });
    }

    private async Task<ImmutableArray<QueueDue>> ReadQueuesAsync()
    {
        await _dependencies.Rates.ReadAsync();
        var first = new QueueKey(_domain, new TenantId(long.MinValue));

        // The list continues into other domains, and most domains have few tenants, so try a short page first.
        var queues = await _dependencies.Store.ListQueuesAsync(first, TenantsFirstRead, CancellationToken.None);
        if (queues.Length == TenantsFirstRead && queues[^1].Queue.Domain == _domain)
        {
            queues = await _dependencies.Store.ListQueuesAsync(first, TenantsMax, CancellationToken.None);
        }

        return [.. queues.TakeWhile(due => due.Queue.Domain == _domain)];
    }
}
