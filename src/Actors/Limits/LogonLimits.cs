using MailCluster.Actors.Shards;
using MailCluster.Shared;

namespace MailCluster.Actors.Limits;

/// <summary>
/// Limits failed logins across all connections, protocols and nodes. Failures are counted per client address and per
/// login name, each by its source entity (decision 10).
/// </summary>
public sealed class LogonLimits
{
    private readonly ShardActors _shards;
    private readonly LogonFailures _local;
    private readonly TimeSpan _deadline;
    private readonly LimitsMetrics _metrics;

    /// <param name="local">This node's table, which also counts for the owners that cannot be reached.</param>
    internal LogonLimits(ShardActors shards, LogonFailures local, TimeSpan deadline, LimitsMetrics metrics)
    {
        _shards = shards;
        _local = local;
        _deadline = deadline;
        _metrics = metrics;
    }

    /// <summary>
    /// Call before checking a password. If the owning node does not reply in time, this node's own count decides.
    /// </summary>
    /// <param name="name">
    /// Null if the SASL mechanism has not supplied the name yet; only the address is checked.
    /// </param>
    public async ValueTask<LogonVerdict> JudgeAsync(LogonName? name, SourceKey source)
    {
        var verdict = name is { } known ? await AskAsync(LimitKey.Of(known), source) : LogonVerdict.Free;
        if (!verdict.IsKnown)
        {
            verdict = verdict.Or(await AskAsync(LimitKey.Of(source), null));
        }

        _metrics.Judged(verdict);
        return verdict;
    }

    /// <summary>Ignores the failures of the address, for a client that connects for many users.</summary>
    internal async ValueTask<LogonVerdict> JudgeNameAsync(LogonName? name, SourceKey source)
    {
        var verdict = name is { } known ? await AskAsync(LimitKey.Of(known), source) : LogonVerdict.Free;
        _metrics.Judged(verdict);
        return verdict;
    }

    /// <summary>Records a failed login, without waiting.</summary>
    /// <param name="isKnown">
    /// True if the verdict found a recent successful login of this name from this address.
    /// </param>
    public void Failed(LogonName? name, SourceKey source, bool isKnown)
    {
        if (name is { } tried)
        {
            Notify(LimitKey.Of(tried), source, isSuccess: false);
        }

        if (!isKnown)
        {
            Notify(LimitKey.Of(source), null, isSuccess: false);
        }
    }

    /// <summary>Records a successful login, without waiting.</summary>
    public void Succeeded(LogonName name, SourceKey source) =>
        Notify(LimitKey.Of(name), source, isSuccess: true);

    /// <summary>Records a successful login, unless its verdict shows that the record is up to date.</summary>
    internal void Succeeded(LogonName name, SourceKey source, LogonVerdict verdict)
    {
        if (!verdict.IsSuccessRecorded)
        {
            Succeeded(name, source);
        }
    }

    private async ValueTask<LogonVerdict> AskAsync(LimitKey subject, SourceKey? from)
    {
        try
        {
            return await _shards.AskAsync<LogonVerdict>(
                EntityAddress.Of(subject), new SourceProtocol.JudgeLogon(from), _deadline, isRepeatable: true);
        }
        catch (AskFailedException)
        {
            return _local.Judge(subject, from);
        }
    }

    /// <summary>Notifies the key's entity. If it is unreachable, this node counts the attempt.</summary>
    private void Notify(LimitKey subject, SourceKey? from, bool isSuccess)
    {
        if (isSuccess && from is { } source)
        {
            if (!TryTell(subject, new SourceProtocol.LogonSucceeded(source)))
            {
                _local.Succeed(subject, source);
            }
        }
        else if (!TryTell(subject, new SourceProtocol.LogonFailed(from)))
        {
            _local.Fail(subject, from);
        }
    }

    private bool TryTell(LimitKey subject, object message)
    {
        var entity = EntityAddress.Of(subject);
        if (_shards.Relay is { } relay)
        {
            return !relay.Failures.Blocks(entity.Shard, relay.Time.GetTimestamp()) && relay.Tell(entity, message);
        }

        _shards.Tell(entity, message);
        return true;
    }
}
