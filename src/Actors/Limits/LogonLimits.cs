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
    private readonly TimeSpan _deadline;
    private readonly LimitsMetrics _metrics;

    internal LogonLimits(ShardActors shards, TimeSpan deadline, LimitsMetrics metrics) =>
        (_shards, _deadline, _metrics) = (shards, deadline, metrics);

    /// <summary>
    /// Call before checking a password. If the owning node does not reply in time, the attempt is allowed.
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
            return LogonVerdict.Free;
        }
    }

    /// <summary>Notifies the key's entity. If it is unreachable, this attempt goes uncounted.</summary>
    private void Notify(LimitKey subject, SourceKey? from, bool isSuccess) => _shards.Tell(
        EntityAddress.Of(subject),
        isSuccess && from is { } source
            ? new SourceProtocol.LogonSucceeded(source)
            : new SourceProtocol.LogonFailed(from));
}
