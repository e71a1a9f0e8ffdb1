using MailCluster.Actors.Cluster;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Shards;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Limits;

/// <summary>
/// Cluster-wide limits: open connections, message rates, failed logins and tarpit delays. Each client address or user
/// is counted by exactly one shard actor in the cluster (invariant I6).
/// </summary>
public sealed class SourceLimits
{
    private static readonly TimeSpan LateLogInterval = TimeSpan.FromMinutes(1);

    private readonly ShardActors _shards;
    private readonly HeldPermits _held;
    private readonly Refusals _refusals;
    private readonly LimitPeers? _peers;
    private readonly TimeSpan _deadline;
    private readonly LimitsMetrics _metrics;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private long _lateLogged = long.MinValue;

    /// <param name="asks">Sends requests to other nodes; null on a single node.</param>
    public SourceLimits(
        ShardActors shards, SourceLimitOptions options, LimitsMetrics metrics, ILoggerFactory log,
        ShardAsks? asks = null)
    {
        _shards = shards;
        var comparer = new HomeKey.Comparer(options.HashSecret);
        _metrics = metrics;
        _time = NodeSetup.Of(shards.System).Time;
        _log = log.CreateLogger("MailCluster.Limits");
        _held = new HeldPermits(comparer, isPartOfCluster: asks is not null);
        _refusals = new Refusals(options, _time, comparer);
        _peers = asks is null ? null : new LimitPeers(shards, asks, _held, _refusals, options, metrics, comparer);
        _deadline = asks is null ? options.AskDeadline : options.ClusterAskDeadline;
        var debts = new TarpitDelays(options, _time, comparer);
        var failures = new LogonFailures(options.Logons, _time, comparer);
        var remembered = new OwnerCache(options.HomesMax);
        shards.Sources = SourcesActor.Props(new SourceDependencies(
            options, comparer, remembered, _held, _peers?.Known, debts, failures,
            _peers is null ? _refusals.Free : _peers.Freed, _time, _log));
        _peers?.Start();
        Logons = new LogonLimits(shards, _peers, options.AskDeadline, metrics);
        metrics.Observe(() => remembered.Count, () => _held.Count, () => debts.Count, () => failures.Count);
        if (_peers is not null)
        {
            metrics.Observe(() => _peers.Known.Count, () => _peers.Known.CountOfSilent);
        }
    }

    /// <summary>Returns the shard that counts this key. It is the same in every process and version.</summary>
    public static ShardId ShardOf(SourceKey source) => HomeKey.Of(source).Shard;

    /// <inheritdoc cref="ShardOf(SourceKey)"/>
    public static ShardId ShardOf(AccountId user) => HomeKey.Of(user).Shard;

    /// <inheritdoc cref="ShardOf(SourceKey)"/>
    public static ShardId ShardOf(LogonName name) => HomeKey.Of(name).Shard;

    /// <inheritdoc cref="ShardOf(SourceKey)"/>
    public static ShardId ShardOf(string binding, RateKey key) => HomeKey.Of(binding, key).Shard;

    /// <summary>Must be notified when this node gains or loses shards; null on a single node.</summary>
    public IShardResidents? Residents => _peers;

    public LogonLimits Logons { get; }

    /// <param name="binding">The listener. Limits are counted per listener, across all nodes.</param>
    /// <param name="connection">The connection's id, unique within this process.</param>
    /// <param name="limit">Maximum connections of the client on this listener, including this one; at least 1.</param>
    public ValueTask<Admission> AdmitAsync(string binding, SourceKey source, long connection, int limit) =>
        AdmitAsync(binding, HomeKey.Of(source), connection, limit);

    /// <inheritdoc cref="AdmitAsync(string, SourceKey, long, int)"/>
    public ValueTask<Admission> AdmitAsync(string binding, AccountId user, long connection, int limit) =>
        AdmitAsync(binding, HomeKey.Of(user), connection, limit);

    /// <summary>
    /// Releases a connection's permit, without waiting. Safe to call twice, or for a connection that holds none.
    /// </summary>
    public void Release(string binding, SourceKey source, long connection) =>
        Release(HomeKey.Of(source), connection);

    /// <inheritdoc cref="Release(string, SourceKey, long)"/>
    public void Release(string binding, AccountId user, long connection) =>
        Release(HomeKey.Of(user), connection);

    /// <summary>
    /// Admits a connection after an <see cref="Admission.Unreachable"/> result, unless the connections known to this
    /// node already reach the limit. If it returns true, the connection holds a permit that must be released as usual;
    /// the shard's owner learns of it from the next report.
    /// </summary>
    /// <inheritdoc cref="AdmitAsync(string, SourceKey, long, int)"/>
    public bool TryHoldUnasked(string binding, SourceKey source, long connection, int limit)
    {
        var home = HomeKey.Of(source);
        if (!_held.TryHold(home, binding, connection, limit, _peers?.Known.CountOf(home, binding) ?? 0, out _, true))
        {
            return false;
        }

        _peers?.ReportSoon(home);
        _metrics.AdmittedUnasked();
        return true;
    }

    /// <summary>Counts one message when the window (60 s, sliding) has room for it.</summary>
    /// <param name="binding">The listener. Each listener has its own windows.</param>
    /// <param name="key">The sender that the message counts against.</param>
    /// <param name="perMinute">At least 1.</param>
    public ValueTask<RateVerdict> TakeMessageAsync(string binding, RateKey key, int perMinute)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(perMinute, 1);
        var ask = new RateAsk(_shards, HomeKey.Of(binding, key), binding, perMinute);
        var answer = _peers is null || _peers.IsHere(ask.Home)
            ? ask.AskHere(_deadline)
            : _peers.Asks.RouteAsync<RateAsk, RateVerdict>(ask, _deadline);
        return answer.IsCompletedSuccessfully ? new(Counted(answer.Result)) : VerdictAsync(answer);
    }

    /// <summary>
    /// Records that this client was tarpitted, so its next connection is delayed too (OXSMTP-EV-19). Does not wait.
    /// </summary>
    public void OweTarpit(SourceKey source)
    {
        var home = HomeKey.Of(source);
        if (_peers is null || _peers.IsHere(home))
        {
            _shards.TellAtOnce(home.Shard, new SourceProtocol.OweTarpit(home));
        }
        else
        {
            _peers.Tell(home, new Envelope { OweTarpit = new OweTarpit { Subject = home.ToWire() } });
        }
    }

    private ValueTask<Admission> AdmitAsync(string binding, HomeKey home, long connection, int limit)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(limit, 1);
        if (_refusals.Answers(binding, home, limit))
        {
            _metrics.RefusedFromCache();
            return new(Admission.TooMany);
        }

        var asked = new Asked(_refusals.Freed(home), _time.GetTimestamp());
        var ask = new AdmissionAsk(_shards, _held, _peers, home, binding, new Permit(default, connection), limit);
        if (_peers is null || _peers.IsHere(home))
        {
            var answer = ask.AskHere(_deadline);
            return answer.IsCompletedSuccessfully ? new(Answered(ask, asked, answer.Result))
                : AnswerAsync(ask, asked, answer, isRouted: false);
        }

        return AnswerAsync(ask, asked, _peers.Asks.RouteAsync<AdmissionAsk, Admission>(ask, _deadline), true);
    }

    private void Release(HomeKey home, long connection)
    {
        var isHeld = GiveBack(home, connection, isOfAsk: false);
        if (isHeld)
        {
            // Safe even if the actor is busy: the next connection's request queues behind this release.
            _refusals.Free(home);
        }
    }

    private bool GiveBack(HomeKey home, long connection, bool isOfAsk)
    {
        if (_peers is not null && !_peers.IsHere(home))
        {
            return _peers.GiveBack(home, connection);
        }

        var isHeld = _held.Contains(home, connection);
        _shards.TellAtOnce(home.Shard, new SourceProtocol.GiveBack(home, new Permit(default, connection), isOfAsk));
        return isHeld;
    }

    /// <param name="isRouted">False if the request went straight to the local actor and may still need routing.</param>
    private async ValueTask<Admission> AnswerAsync(
        AdmissionAsk ask, Asked asked, ValueTask<Admission> answer, bool isRouted)
    {
        try
        {
            try
            {
                return Answered(ask, asked, await answer);
            }
            catch (AskFailedException moved)
                when (moved.Why == AskFailure.NotHere && !isRouted && _peers is not null)
            {
                // The shard left this node after the look-up, so retry at its new owner.
            }

            return Answered(
                ask, asked, await _peers.Asks.RouteAsync<AdmissionAsk, Admission>(ask, _deadline));
        }
        catch (AskFailedException failed)
        {
            NoteFailure(failed.Why);
            return Answered(ask, asked, Admission.Unreachable);
        }
    }

    private async ValueTask<RateVerdict> VerdictAsync(ValueTask<RateVerdict> answer)
    {
        try
        {
            return Counted(await answer);
        }
        catch (AskFailedException failed)
        {
            NoteFailure(failed.Why);
            return Counted(RateVerdict.Unreachable);
        }
    }

    private Admission Answered(in AdmissionAsk ask, in Asked asked, Admission verdict)
    {
        switch (verdict)
        {
            case Admission.TooMany:
                _refusals.Add(ask.Binding, ask.Home, ask.Limit, asked.Freed);
                break;
            case Admission.Unreachable:
                // The connection may have been counted anyway. This release follows the request and undoes it.
                GiveBack(ask.Home, ask.Permit.Connection, isOfAsk: true);
                break;
        }

        _metrics.Admitted(verdict, _time.GetElapsedTime(asked.Since));
        return verdict;
    }

    private RateVerdict Counted(RateVerdict verdict)
    {
        _metrics.Counted(verdict);
        return verdict;
    }

    private void NoteFailure(AskFailure why)
    {
        if (why != AskFailure.DeadlinePassed)
        {
            return;
        }

        var now = _time.GetTimestamp();
        var before = Volatile.Read(ref _lateLogged);
        if ((before == long.MinValue || _time.GetElapsedTime(before, now) >= LateLogInterval)
            && Interlocked.CompareExchange(ref _lateLogged, now, before) == before)
        {
            LimitsLog.Late(_log, _deadline);
        }
    }

    /// <param name="Freed">The key's release counter before the request.</param>
    /// <param name="Since">Timestamp of the request.</param>
    private readonly record struct Asked(long Freed, long Since);
}
