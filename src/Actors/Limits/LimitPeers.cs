using System.Collections.Immutable;
using Akka.Actor;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Actors.Shards;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;
using Envelope = MailCluster.Actors.Cluster.Wire.Envelope;

namespace MailCluster.Actors.Limits;

/// <summary>
/// Connects this node's limits to the cluster: handles other nodes' requests and reports, and notifies them.
/// </summary>
internal sealed class LimitPeers : IShardResidents
{
    private readonly ShardAsks _asks;
    private readonly HeldPermits _held;
    private readonly Refusals _refusals;
    private readonly LimitsMetrics _metrics;
    private readonly SourceLimitOptions _options;
    private readonly ShardActors _shards;
    private IActorRef _courier = ActorRefs.Nobody;

    public LimitPeers(
        ShardActors shards, ShardAsks asks, HeldPermits held, Refusals refusals, SourceLimitOptions options,
        LimitsMetrics metrics, HomeKey.Comparer comparer)
    {
        _shards = shards;
        (_asks, _held, _refusals, _options, _metrics) = (asks, held, refusals, options, metrics);
        Known = new KnownPermits(asks.Homes, options, asks.Time, metrics, comparer)
        {
            Gather = shards => _courier.Tell(new DispatcherProtocol.Gather(shards)),
        };
    }

    public KnownPermits Known { get; }

    public ShardAsks Asks => _asks;

    /// <summary>Call before the first link is up.</summary>
    public void Start()
    {
        _courier = _asks.System.ActorOf(
            PermitSender.Props(_asks, _held, Known, this, _options, _metrics), "permits");
        _asks.Homes.Changed += () => _courier.Tell(new DispatcherProtocol.HomesChanged());
        _asks.LinkUp += peer => _courier.Tell(new DispatcherProtocol.Linked(peer));
        _asks.LinkDown += Known.LinkDown;
        _asks.Handle(Envelope.BodyOneofCase.AdmitConnection, OnAdmit);
        _asks.Handle(Envelope.BodyOneofCase.TakeMessage, OnTake);
        _asks.Handle(Envelope.BodyOneofCase.JudgeLogon, OnJudge);
        _asks.Handle(Envelope.BodyOneofCase.GiveBackPermit, OnGiveBack);
        _asks.Handle(Envelope.BodyOneofCase.OweTarpit, ask => Pass(
            ask.Envelope.OweTarpit.Subject, static home => new SourceProtocol.OweTarpit(home)));
        _asks.Handle(Envelope.BodyOneofCase.LogonEnded, OnLogonEnded);
        _asks.Handle(Envelope.BodyOneofCase.PermitReport, OnReport);
        _asks.Handle(Envelope.BodyOneofCase.WantPermits, OnWanted);
        _asks.Handle(Envelope.BodyOneofCase.PlaceFreed, OnFreed);
        _asks.Handle(Envelope.BodyOneofCase.ShardMoved, ask => Settle(Known.Moved(ask.Envelope.ShardMoved)));
    }

    /// <summary>Whether this node owns the key's shard and has a valid lease.</summary>
    public bool IsHere(HomeKey home) => Known.IsHere(home);

    /// <summary>
    /// Notifies the key's owning node. Returns false if no other node owns it or the owner is unreachable.
    /// </summary>
    public bool Tell(HomeKey home, Envelope message)
    {
        var at = _asks.Homes.Find(home.Shard);
        message.Shard = ShardAsks.NumberOf(home.Shard);
        return at.Kind == HomeKind.There && _asks.Tell(at.Peer, message);
    }

    /// <summary>Releases a local connection's permit and notifies the owner. Returns false if none was held.</summary>
    public bool GiveBack(HomeKey home, long connection)
    {
        lock (_held.Gate)
        {
            var isHeld = _held.RemoveLocked(home, connection);
            Tell(home, new Envelope
            {
                GiveBackPermit = new GiveBackPermit { Subject = home.ToWire(), Connection = connection },
            });
            return isHeld;
        }
    }

    /// <summary>
    /// Clears cached refusals, here and on other nodes, after a connection permit of this key was released.
    /// </summary>
    public void Freed(HomeKey source)
    {
        _refusals.Free(source);
        foreach (var peer in Known.TakeRefused(source))
        {
            _asks.Tell(peer, new Envelope { PlaceFreed = new PlaceFreed { Subject = source.ToWire() } });
        }
    }

    /// <summary>
    /// Schedules a report to the key's owner, which does not know about a connection permit held here.
    /// </summary>
    public void ReportSoon(HomeKey source)
    {
        if (_asks.Homes.Find(source.Shard) is { Kind: HomeKind.There } home)
        {
            _courier.Tell(new DispatcherProtocol.Wanted(home.Peer, [source.Shard.Number]));
        }
    }

    public void Settle(in KnownPermits.Outcome outcome)
    {
        outcome.Freed.ForEach(Freed);
        outcome.Woken.ForEach(Wake);
    }

    public void NodesChanged(ImmutableArray<NodeRow> nodes)
    {
        if (Known.NodesChanged(nodes) is { } outcome)
        {
            Settle(outcome);
        }
    }

    public void Arrived(ImmutableArray<ShardEpoch> shards) => Known.Arrived(shards);

    /// <summary>
    /// Completes at once: limits write nothing to the store, and their actors check ownership for each admission.
    /// </summary>
    public Task LeaveAsync(ImmutableArray<ShardEpoch> shards, CancellationToken cancellationToken) =>
        Task.CompletedTask;

    public void Left(ImmutableArray<ShardEpoch> shards)
    {
        foreach (var id in shards)
        {
            if (Known.Left(id.Shard) is not { } shard)
            {
                continue;
            }

            var home = _asks.Homes.Find(id.Shard);
            if (home.Kind == HomeKind.There && ShardHandoff.Write(shard, home) is { IsEmpty: false } parts)
            {
                _courier.Tell(new DispatcherProtocol.Moved(home.Peer, parts));
            }

            foreach (var source in shard.TakeWaiting())
            {
                Wake(source);
            }
        }
    }

    private static void Answer<T>(RemoteAsk ask, ValueTask<T> answer, Func<T, Envelope> write)
    {
        var verdict = answer.IsCompletedSuccessfully ? write(answer.Result) : null;
        if (verdict is not null)
        {
            ask.Answer(verdict);
        }
        else
        {
            _ = AnswerLaterAsync(ask, answer, write);
        }
    }

    private static async Task AnswerLaterAsync<T>(RemoteAsk ask, ValueTask<T> answer, Func<T, Envelope> write)
    {
        try
        {
            ask.Answer(write(await answer));
        }
        catch (AskFailedException failure)
        {
            ask.Fail(failure.Why);
        }
    }

    private void OnAdmit(RemoteAsk ask)
    {
        var wanted = ask.Envelope.AdmitConnection;
        if (HomeKey.Of(wanted.Subject) is not { } home)
        {
            ask.Fail(AskFailure.Failed);
            return;
        }

        var permit = new Permit(ask.From, wanted.Connection);
        var answer = _shards.AskAsync<Admission>(
            home.Shard, new SourceProtocol.Admit(home, wanted.Binding, permit, wanted.Limit), ask.Patience);
        Answer(ask, answer, LimitsWire.Write);
    }

    private void OnTake(RemoteAsk ask)
    {
        var wanted = ask.Envelope.TakeMessage;
        if (HomeKey.Of(wanted.Subject) is not { } home)
        {
            ask.Fail(AskFailure.Failed);
            return;
        }

        var answer = _shards.AskAsync<RateVerdict>(
            home.Shard, new SourceProtocol.Take(home, wanted.Binding, wanted.PerMinute), ask.Patience);
        Answer(ask, answer, LimitsWire.Write);
    }

    private void OnJudge(RemoteAsk ask)
    {
        var wanted = ask.Envelope.JudgeLogon;
        if (HomeKey.Of(wanted.Subject) is not { } home)
        {
            ask.Fail(AskFailure.Failed);
            return;
        }

        var answer = _shards.AskAsync<LogonVerdict>(
            home.Shard, new SourceProtocol.JudgeLogon(home, HomeKey.Of(wanted.Source)?.ToSource()), ask.Patience);
        Answer(ask, answer, LimitsWire.Write);
    }

    private void OnLogonEnded(RemoteAsk ask)
    {
        var ended = ask.Envelope.LogonEnded;
        var source = HomeKey.Of(ended.Source)?.ToSource();
        if (!ended.IsSuccess)
        {
            Pass(ended.Subject, home => new SourceProtocol.LogonFailed(home, source));
        }
        else if (source is { } from)
        {
            Pass(ended.Subject, home => new SourceProtocol.LogonSucceeded(home, from));
        }
    }

    private void OnGiveBack(RemoteAsk ask)
    {
        var given = ask.Envelope.GiveBackPermit;
        Pass(given.Subject, home => new SourceProtocol.GiveBack(
            home, new Permit(ask.From, given.Connection), IsOfAsk: false));
    }

    private void OnReport(RemoteAsk ask)
    {
        _metrics.ReportReceived();
        Settle(Known.Apply(ask.From, ask.Envelope.PermitReport));
    }

    private void OnWanted(RemoteAsk ask) => _courier.Tell(new DispatcherProtocol.Wanted(
        ask.From,
        [.. ask.Envelope.WantPermits.Shards.Where(shard => shard < MailboxId.Shards).Select(shard => (int)shard)]));

    private void OnFreed(RemoteAsk ask)
    {
        if (HomeKey.Of(ask.Envelope.PlaceFreed.Subject) is { } source)
        {
            _refusals.Free(source);
        }
    }

    private void Wake(HomeKey source) => _shards.Tell(source.Shard, new SourceProtocol.Settled(source));

    private void Pass(LimitSubject subject, Func<HomeKey, SourceProtocol.Command> make)
    {
        if (HomeKey.Of(subject) is { } home)
        {
            _shards.Tell(home.Shard, make(home));
        }
    }
}
