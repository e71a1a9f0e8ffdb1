using System.Collections.Immutable;
using Akka.Actor;
using MailCluster.Actors.Sending;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Outbound;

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
    private readonly DomainDependencies _parts;
    private readonly DomainLimits _limits = new();
    private readonly DomainPace _pace;
    private readonly List<TenantRows> _tenants = [];
    private readonly CancellationTokenSource _leaving = new();
    private int _turn;
    private int _heard;
    private bool _isReadingQueues;
    private bool _isPaused;
    private bool _isNotingRest;
    private bool _isIdling;

    // Whether the store has the domain in backoff. Nothing is sent while this is null (not read yet).
    private bool? _isTroubleNoted;
    private DateTimeOffset _goesOn;
    private DateTimeOffset _restsUntil;
    private bool _skipsRest;

    public DomainActor(string domain, DomainDependencies parts, DateTimeOffset restsUntil)
    {
        (_domain, _parts, _restsUntil) = (domain, parts, restsUntil);
        _pace = new DomainPace(_limits);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private bool IsBusy =>
        _isReadingQueues || _isPaused || _isNotingRest
        || _tenants.Exists(rows => !IsResting(rows) && (!rows.IsIdle || rows.HasMore || rows.IsReading));

    public static Props Props(string domain, DomainDependencies parts, DateTimeOffset restsUntil) =>
        Akka.Actor.Props.Create<DomainActor>(domain, parts, restsUntil);

    protected override void PreStart()
    {
        _parts.Courier.IsTroubledAsync(_domain).PipeTo(
            Self, useConfigureAwait: true, success: isNoted => new OutboundProtocol.TroubleRead(isNoted),
            failure: static _ => new OutboundProtocol.TroubleRead(IsNoted: true));
        Refresh();
    }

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
                _heard++;
                Rows(arrived.Queue)?.Arrived(arrived.Rows);
                break;
            case OutboundProtocol.Retry retry:
                _heard++;
                (_restsUntil, _skipsRest) = (default, _isNotingRest);
                Rows(retry.Queue)?.RouteFailure = null;
                Rows(retry.Queue)?.Arrived([]);
                break;
            case OutboundProtocol.Withdrawn withdrawn:
                Rows(withdrawn.Queue)?.Reload(_parts.Time.GetUtcNow());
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
            case OutboundProtocol.TroubleRead trouble:
                _isTroubleNoted = trouble.IsNoted;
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
            case OutboundProtocol.Rested rested:
                OnRested(rested);
                break;
            default:
                Unhandled(message);
                return;
        }

        Work();
    }

    /// <summary>Mail from source pools counts against the domain's limits, and a tenant's route has its own.</summary>
    private DomainPace PaceOf(QueueKey queue) => !_parts.Courier.HasOwnRoute(queue) ? _pace
        : _parts.Rates.HasPool(queue.Tenant) ? new DomainPace(_limits) : new DomainPace(_limits, countsAlone: true);

    private void Refresh()
    {
        Timers.StartSingleTimer("refresh", OutboundProtocol.Refresh.Instance, RefreshInterval);
        foreach (var rows in _tenants.Where(static rows => rows.HasWaiting))
        {
            // The notification about a hold or removal on another node may have been lost.
            rows.Reload(_parts.Time.GetUtcNow());
        }

        if (!_isReadingQueues)
        {
            ReadQueues();
        }
    }

    private void OnQueuesRead(OutboundProtocol.QueuesRead read)
    {
        _isReadingQueues = false;
        if (read.Queues is not { } queues)
        {
            _isPaused = true;
            return;
        }

        var now = _parts.Time.GetUtcNow();
        DateTimeOffset? next = now < _restsUntil ? _restsUntil : null;
        var isAnyDue = false;
        foreach (var (queue, first) in queues)
        {
            var due = first < _restsUntil && !_parts.Courier.HasOwnRoute(queue) ? _restsUntil : first;
            if (due <= now)
            {
                isAnyDue = true;
                Rows(queue)?.Arrived([]);
            }
            else if (next is null || due < next)
            {
                next = due;
            }
        }

        // This actor holds the per-minute count, so it must stay alive until the minute is over.
        if (!isAnyDue && !IsBusy && !_tenants.Exists(rows => !IsResting(rows) && rows.Pace.IsCounting(now)))
        {
            Context.Parent.Tell(new OutboundProtocol.Finished(_domain, _heard, next, _restsUntil));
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
                rows.RestsUntil = default;
                if (_isTroubleNoted is true && rows.Pace == _pace)
                {
                    _isTroubleNoted = false;
                    _parts.Courier.ClearTrouble(_domain);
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
                rows.RestsUntil = _parts.Time.GetUtcNow() + RatePause;
                _parts.Rates.Delayed(SendingLimit.TenantRate, rows.TakeUnexplained(ended.Rows));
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
            Rest(unreachable);
        }
        else
        {
            rows.RouteFailure = (unreachable, _parts.Time.GetUtcNow() + _parts.Options.MinBackoff);
        }
    }

    private void Rest(SendEnd.Unreachable unreachable)
    {
        _isNotingRest = true;
        _parts.Courier.RestAsync(_domain, unreachable).PipeTo(
            Self, useConfigureAwait: true, success: static until => new OutboundProtocol.Rested(until),
            failure: failure =>
            {
                _parts.Courier.ReadFailed(failure);
                return new OutboundProtocol.Rested(_parts.Time.GetUtcNow() + _parts.Options.MinBackoff);
            });
    }

    private void OnRested(OutboundProtocol.Rested rested)
    {
        _restsUntil = _skipsRest ? default : rested.Until;
        (_isNotingRest, _skipsRest, _isTroubleNoted) = (false, false, true);
        foreach (var rows in _tenants)
        {
            // Rows may have expired or been marked as late.
            rows.Reload(_parts.Time.GetUtcNow());
        }

        Refresh();
    }

    private bool IsResting(TenantRows rows) =>
        rows.Pace == _pace && (_isNotingRest || _parts.Time.GetUtcNow() < _restsUntil);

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

        var added = new TenantRows(queue, _parts.Options.RowsMax, _parts.Time.GetUtcNow())
        {
            Pace = PaceOf(queue),
        };
        _tenants.Add(added);
        return added;
    }

    private void Work()
    {
        if (_isTroubleNoted is null || !_parts.IsHome(new ShardId(0, QueueKey.ShardOf(_domain))))
        {
            return;
        }

        if (_isPaused || !_parts.Rates.TryUpdate(_domain, _limits))
        {
            GoOnAfter(_isPaused ? Pause : BudgetPause);
            return;
        }

        var now = _parts.Time.GetUtcNow();
        foreach (var rows in _tenants)
        {
            if (rows is { HasWaiting: false, HasMore: true, IsReading: false } && rows.RestsUntil <= now
                && !IsResting(rows))
            {
                Read(rows);
            }
        }

        while (NextInTurn(now) is { } rows)
        {
            var isProbe = _isTroubleNoted is true && rows.Pace == _pace;
            if (TryTakeSlot(rows, isProbe))
            {
                Send(rows, isProbe);
            }
            else
            {
                // No slot is free for this tenant. Pause it and continue with the others.
                rows.RestsUntil = now + (isProbe ? ProbePause : BudgetPause);
            }
        }

        foreach (var rows in _tenants)
        {
            if (rows.RestsUntil > now && (rows.HasWaiting || rows.HasMore))
            {
                GoOnAfter(rows.RestsUntil - now);
            }
            else if (rows.HasWaiting && rows.Pace.Room(now) is { Ticks: > 0 } wait)
            {
                // An administrator may raise the limit meanwhile.
                GoOnAfter(wait < RatePause ? wait : RatePause);
                _parts.Rates.Delayed(SendingLimit.DestinationRate, rows.TakeUnexplained([]));
            }
        }

        if (now < _restsUntil)
        {
            GoOnAfter(_restsUntil - now);
        }

        if (!IsBusy && !_isIdling)
        {
            _isIdling = true;
            Timers.StartSingleTimer("idle", OutboundProtocol.IdleOver.Instance, _parts.Options.IdleTime);
        }
    }

    private void GoOnAfter(TimeSpan wait)
    {
        var at = _parts.Time.GetUtcNow() + wait;
        if (!Timers.IsTimerActive("go on") || at < _goesOn)
        {
            _goesOn = at;
            Timers.StartSingleTimer("go on", OutboundProtocol.GoOn.Instance, wait);
        }
    }

    private TenantRows? NextInTurn(DateTimeOffset now)
    {
        for (var step = 1; step <= _tenants.Count; step++)
        {
            var rows = _tenants[(_turn + step) % _tenants.Count];
            if (rows.HasWaiting && rows.RestsUntil <= now && !IsResting(rows) && rows.Pace.Room(now) is null)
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
        if (rows.Pace is { HasAnswered: false, UnderWay: > 0 } && (isProbe || !_parts.Budget.HasPlenty(tenant)))
        {
            return false;
        }

        if (isProbe && !_parts.Probes.TryTake(tenant))
        {
            return false;
        }

        var isTaken = _parts.Budget.TryTake(tenant);
        if (isProbe && !isTaken)
        {
            _parts.Probes.Return(tenant);
        }

        return isTaken;
    }

    private void Send(TenantRows from, bool isProbe)
    {
        _turn = _tenants.IndexOf(from);
        var rows = from.Take(_parts.Options.RecipientsPerTransfer);
        var now = _parts.Time.GetUtcNow();
        from.Pace.Begun(now);
        var routeFailure = from.RouteFailure is { } last && now < last.Until ? last.Why : null;
        SendAsync(from.Queue, rows, routeFailure, isProbe, _leaving.Token).PipeTo(
            Self, useConfigureAwait: true, success: end => new OutboundProtocol.TransferEnded(from.Queue, rows, end),
            failure: failure =>
            {
                _parts.Courier.SendFailed(failure, rows);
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
                return await _parts.Courier.ReportFailedAsync(queue, rows);
            }

            if (routeFailure is not null)
            {
                return await _parts.Courier.DeferAsync(rows, routeFailure.Host, routeFailure.Reply);
            }

            // Mail that is stopped must not use up its tenant's rate.
            var (allowed, end) = await _parts.Courier.AdmitAsync(rows);
            return end ?? (await _parts.Rates.TryTakeAsync(rows[0].Remote!)
                ? await _parts.Courier.SendAsync(queue, allowed, leaving) : SendEnd.TooMany.Instance);
        }
        finally
        {
            // Release the slots here, because the actor may be stopped before the transfer ends.
            _parts.Budget.Return(queue.Tenant);
            if (isProbe)
            {
                _parts.Probes.Return(queue.Tenant);
            }
        }
    }

    private void Read(TenantRows rows)
    {
        var limit = rows.ReadLimit;
        rows.ReadBegins();
        _parts.Store.ListDueAsync(rows.Queue, _parts.Time.GetUtcNow(), limit, CancellationToken.None).AsTask().PipeTo(
            Self, useConfigureAwait: true,
            success: found => new OutboundProtocol.RowsRead(rows.Queue, found, found.Length < limit),
            failure: failure =>
            {
                _parts.Courier.ReadFailed(failure);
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
                _parts.Courier.ReadFailed(failure);
                return new OutboundProtocol.QueuesRead(null);
            });
    }

    private async Task<ImmutableArray<QueueDue>> ReadQueuesAsync()
    {
        await _parts.Rates.ReadAsync();
        var first = new QueueKey(_domain, new TenantId(long.MinValue));

        // The list continues into other domains, and most domains have few tenants, so try a short page first.
        var queues = await _parts.Store.ListQueuesAsync(first, TenantsFirstRead, CancellationToken.None);
        if (queues.Length == TenantsFirstRead && queues[^1].Queue.Domain == _domain)
        {
            queues = await _parts.Store.ListQueuesAsync(first, TenantsMax, CancellationToken.None);
        }

        return [.. queues.TakeWhile(due => due.Queue.Domain == _domain)];
    }
}
