using MailCluster.Actors.Cluster.Wire;
using MailCluster.Actors.Shards;
using MailCluster.Shared;

namespace MailCluster.Actors.Limits;

/// <summary>
/// Limits failed logins across all connections, protocols and nodes. Failures are counted per client address and per
/// login name, each on the node that owns its shard (decision 10).
/// </summary>
public sealed class LogonLimits
{
    private readonly ShardActors _shards;
    private readonly LimitPeers? _peers;
    private readonly TimeSpan _deadline;
    private readonly LimitsMetrics _metrics;

    internal LogonLimits(
        ShardActors shards, LimitPeers? peers, TimeSpan deadline, LimitsMetrics metrics) =>
        (_shards, _peers, _deadline, _metrics) = (shards, peers, deadline, metrics);

    /// <summary>
    /// Call before checking a password. If the owning node does not reply in time, the attempt is allowed.
    /// </summary>
    /// <param name="name">
    /// Null if the SASL mechanism has not supplied the name yet; only the address is checked.
    /// </param>
    public async ValueTask<LogonVerdict> JudgeAsync(LogonName? name, SourceKey source)
    {
        var verdict = name is { } known ? await AskAsync(HomeKey.Of(known), source) : LogonVerdict.Free;
        if (!verdict.IsKnown)
        {
            verdict = verdict.Or(await AskAsync(HomeKey.Of(source), null));
        }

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
            Tell(HomeKey.Of(tried), source, isSuccess: false);
        }

        if (!isKnown)
        {
            Tell(HomeKey.Of(source), null, isSuccess: false);
        }
    }

    /// <summary>Records a successful login, without waiting.</summary>
    public void Succeeded(LogonName name, SourceKey source) =>
        Tell(HomeKey.Of(name), source, isSuccess: true);

    private async ValueTask<LogonVerdict> AskAsync(HomeKey home, SourceKey? from)
    {
        try
        {
            var ask = new LogonAsk(_shards, home, from);
            return await (_peers is null || _peers.IsHere(home)
                ? ask.AskHere(_deadline)
                : _peers.Asks.RouteAsync<LogonAsk, LogonVerdict>(ask, _deadline));
        }
        catch (AskFailedException)
        {
            return LogonVerdict.Free;
        }
    }

    /// <summary>Notifies the key's owner. If the shard is moving or unreachable, this attempt goes uncounted.</summary>
    private void Tell(HomeKey home, SourceKey? from, bool isSuccess)
    {
        if (_peers is null || _peers.IsHere(home))
        {
            _shards.TellAtOnce(
                home.Shard,
                isSuccess && from is { } source
                    ? new SourceProtocol.LogonSucceeded(home, source)
                    : new SourceProtocol.LogonFailed(home, from));
            return;
        }

        _peers.Tell(home, new Envelope
        {
            LogonEnded = new LogonEnded
            {
                Subject = home.ToWire(),
                Source = from is { } other ? HomeKey.Of(other).ToWire() : null,
                IsSuccess = isSuccess,
            },
        });
    }
}
