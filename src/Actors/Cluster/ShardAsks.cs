using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Google.Protobuf;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Actors.Runtime;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;
using Microsoft.Extensions.Logging;
using Envelope = MailCluster.Actors.Cluster.Wire.Envelope;
using Failure = MailCluster.Actors.Cluster.Wire.Failure;

namespace MailCluster.Actors.Cluster;

/// <summary>
/// Sends requests and notifications between nodes. It finds the owner of a request's shard, waits while the shard
/// moves, follows redirects from former owners, and matches replies to requests.
/// </summary>
public sealed class ShardAsks : ILinkListener
{
    private readonly ConcurrentDictionary<NodePeer, PeerAsks> _peers = new();
    private readonly Action<RemoteAsk>?[] _handlers;
    private readonly ActorSystem _system;
    private readonly INodeLinks _links;
    private readonly ShardAsksOptions _options;
    private readonly AskMetrics _metrics;
    private readonly ILogger _log;
    private readonly OwnerWaits _waits;
    private long _numbers;

    /// <param name="links">
    /// The caller must pass the new instance to <see cref="INodeLinks.Listen"/>; until then it receives nothing.
    /// </param>
    public ShardAsks(
        ActorSystem system,
        IShardHomes homes,
        INodeLinks links,
        ShardAsksOptions options,
        AskMetrics metrics,
        ILoggerFactory log)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(options.AsksMax, 1 << 20);
        _system = system;
        Time = NodeSetup.Of(system).Time;
        Homes = homes;
        _links = links;
        _options = options;
        _metrics = metrics;
        _log = log.CreateLogger("MailCluster.Cluster");
        _handlers = new Action<RemoteAsk>?[Envelope.Descriptor.Oneofs[0].Fields.Max(field => field.FieldNumber) + 1];
        _waits = new OwnerWaits(system, homes, options.WaitsMax);
        homes.Changed += _waits.HomesChanged;
    }

    /// <summary>Raised on the link's thread when the link to another node comes up or goes down.</summary>
    public event Action<NodePeer>? LinkUp;

    /// <inheritdoc cref="LinkUp"/>
    public event Action<NodePeer>? LinkDown;

    public IShardHomes Homes { get; }

    public INodeLinks Links => _links;

    internal ActorSystem System => _system;

    internal TimeProvider Time { get; }

    internal ILogger Log => _log;

    /// <summary>Sets a kind's handler, before the first link. It must return soon and may answer later.</summary>
    public void Handle(Envelope.BodyOneofCase kind, Action<RemoteAsk> handler) => _handlers[(int)kind] = handler;

    /// <summary>Like <see cref="Handle"/>. If the handler throws, the requester gets a failure reply.</summary>
    public void HandleAsync(Envelope.BodyOneofCase kind, Func<RemoteAsk, ValueTask> handlerAsync) =>
        Handle(kind, ask => _ = HandleAsync(ask, handlerAsync));

    /// <summary>
    /// Sends a request to the shard's owner, local or remote. If the shard is moving or its owner is unreachable, waits
    /// and retries until the deadline.
    /// </summary>
    /// <exception cref="AskFailedException">
    /// There was no reply. After <see cref="AskFailure.Interrupted"/> or <see cref="AskFailure.DeadlinePassed"/> the
    /// request may have been handled.
    /// </exception>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<TReply> RouteAsync<TAsk, TReply>(TAsk ask, TimeSpan deadline)
        where TAsk : struct, IShardAsk<TReply>
    {
        var since = Time.GetTimestamp();
        ShardHome? told = null;
        for (var tries = 0; ; tries++)
        {
            var patience = deadline - Time.GetElapsedTime(since);
            if (tries > 0 && patience <= TimeSpan.Zero)
            {
                throw new AskFailedException(AskFailure.DeadlinePassed);
            }

            var known = Homes.Find(ask.Shard);
            var home = told is { } other && other.Epoch > known.Epoch ? other : known;
            told = null;
            switch (home.Kind)
            {
                case HomeKind.Unknown:
                    throw new AskFailedException(AskFailure.NotHere);
                case HomeKind.Moving:
                    _metrics.Waited();
                    await _waits.UntilAsync(ask.Shard, known, patience);
                    continue;
            }

            try
            {
                if (home.Kind == HomeKind.Here)
                {
                    _metrics.Local();
                    return await ask.AskHere(patience);
                }

                return await ask.AskThere(this, home.Peer, patience);
            }
            catch (AskFailedException failure) when (failure.Why == AskFailure.NotHere
                || (failure.Why == AskFailure.Interrupted && ask.IsRepeatable))
            {
                ClusterAskLog.GoesOn(_log, ask.Shard, failure.Why);
                told = failure.Home is { Kind: HomeKind.There } there && there.Peer != Homes.Self ? there : null;
            }

            // Follow a redirect at once only if its epoch is newer: two nodes might point at each other.
            if (told is null || told.Value.Epoch <= home.Epoch)
            {
                _metrics.Waited();
                await _waits.UntilAsync(ask.Shard, known, Least(patience, _options.PauseAfter(tries)));
            }
        }
    }

    /// <summary>Sends a request to one node, without retries. The caller may reuse the envelope afterwards.</summary>
    /// <exception cref="AskFailedException">
    /// There was no reply. <see cref="AskFailure.NotHere"/> means that nothing was done, because the node is
    /// unreachable or does not own the shard.
    /// </exception>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<Envelope> AskAsync(
        NodePeer to, Envelope request, TimeSpan patience, LinkLane lane = LinkLane.Asks)
    {
        var since = Time.GetTimestamp();
        AskFailure? why = null;
        try
        {
            var answer = await AskOnceAsync(to, request, patience, lane);
            if (answer.BodyCase == Envelope.BodyOneofCase.NotHere)
            {
                why = AskFailure.NotHere;
                throw new AskFailedException(AskFailure.NotHere, HomeOf(answer.NotHere));
            }

            if (answer.BodyCase == Envelope.BodyOneofCase.Failure)
            {
                why = WhyOf(answer.Failure.Reason);
                throw new AskFailedException(why.Value);
            }

            return answer;
        }
        catch (AskFailedException failure)
        {
            why = failure.Why;
            throw;
        }
        finally
        {
            _metrics.Remote(request.BodyCase, Time.GetElapsedTime(since), why);
        }
    }

    /// <summary>Queues a message and returns false if it cannot. A queued message is lost if the link breaks.</summary>
    public bool Tell(NodePeer to, Envelope message, LinkLane lane = LinkLane.Asks)
    {
        var isSent = _links.TrySend(to, message, lane);
        if (!isSent && message.IsAnswer)
        {
            _metrics.AnswerLost();
        }

        return isSent;
    }

    void ILinkListener.Up(NodePeer peer, int wireVersion)
    {
        _waits.Linked(peer);
        LinkUp?.Invoke(peer);
    }

    void ILinkListener.Down(NodePeer peer)
    {
        if (_peers.TryRemove(peer, out var asks))
        {
            asks.Down();
        }

        LinkDown?.Invoke(peer);
    }

    void ILinkListener.Received(NodePeer from, ReadOnlyMemory<byte> frame)
    {
        Envelope envelope;
        try
        {
            envelope = Envelope.Parser.ParseFrom(frame.Span);
        }
        catch (InvalidProtocolBufferException failure)
        {
            ClusterAskLog.Unreadable(_log, from, failure);
            return;
        }

        if (!envelope.IsAnswer)
        {
            OnAsk(new RemoteAsk(this, from, envelope));
        }
        else if (_peers.TryGetValue(from, out var asks) && asks.TryTake(envelope.Ask) is { } asker)
        {
            asker.Answer(envelope);
        }
    }

    /// <summary>An id for use between nodes, unique within this run of the node.</summary>
    internal ulong NextNumber() => (ulong)Interlocked.Increment(ref _numbers);

    /// <summary>The shard's number in <see cref="Envelope.Shard"/>.</summary>
    public static uint NumberOf(ShardId shard) => (uint)((shard.Cell * MailboxId.Shards) + shard.Number + 1);

    internal static Envelope NotHere(IShardHomes homes, Envelope ask)
    {
        var home = ask.Shard == 0 ? default : homes.Find(ShardOf(ask));
        var answer = new NotHere { Epoch = home.Epoch };
        if (home is { Kind: HomeKind.There, Epoch: > 0 })
        {
            answer.Node = home.Peer.Id.Value;
            answer.Incarnation = home.Peer.Incarnation.Value;
        }

        return new Envelope { NotHere = answer };
    }

    internal static Failure.Types.Reason ReasonOf(AskFailure why) => why switch
    {
        AskFailure.MailboxFull => Failure.Types.Reason.Full,
        AskFailure.DeadlinePassed or AskFailure.Interrupted => Failure.Types.Reason.Interrupted,
        _ => Failure.Types.Reason.Failed,
    };

    private static ShardId ShardOf(Envelope ask) =>
        new((int)((ask.Shard - 1) / MailboxId.Shards), (int)((ask.Shard - 1) % MailboxId.Shards));

    private static AskFailure WhyOf(Failure.Types.Reason reason) => reason switch
    {
        Failure.Types.Reason.Full => AskFailure.MailboxFull,
        Failure.Types.Reason.Interrupted => AskFailure.Interrupted,
        _ => AskFailure.Failed,
    };

    private static ShardHome? HomeOf(NotHere answer) => answer.Node == 0
        ? null
        : new(HomeKind.There, answer.Epoch, new NodePeer(new(answer.Node), new(answer.Incarnation)));

    private static TimeSpan Least(TimeSpan one, TimeSpan other) => one < other ? one : other;

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<Envelope> AskOnceAsync(NodePeer to, Envelope request, TimeSpan patience, LinkLane lane)
    {
        var question = new Question<Envelope>(_system);
        var (asks, name) = Add(to, question);
        if (name == 0)
        {
            question.Refuse(AskFailure.MailboxFull);
        }
        else
        {
            request.Ask = name;
            request.PatienceMilliseconds = (uint)Math.Clamp(patience.TotalMilliseconds, 1, int.MaxValue);
            if (!_links.TrySend(to, request, lane))
            {
                question.Refuse(_links.IsUp(to) ? AskFailure.MailboxFull : AskFailure.NotHere);
            }
        }

        try
        {
            return await question.UntilAsync(patience);
        }
        finally
        {
            asks.TryTake(name);
        }
    }

    private async Task HandleAsync(RemoteAsk ask, Func<RemoteAsk, ValueTask> handlerAsync)
    {
        try
        {
            await handlerAsync(ask);
        }
        catch (AskFailedException failure)
        {
            ask.Fail(failure.Why);
        }
        catch (Exception failure)
        {
            // The requester must get a reply, whatever the exception.
            ClusterAskLog.HandlerFailed(_log, ask.From, failure);
            ask.Fail(AskFailure.Failed);
        }
    }

    private (PeerAsks Asks, ulong Name) Add(NodePeer to, IActorRef asker)
    {
        while (true)
        {
            var asks = _peers.GetOrAdd(to, static (_, most) => new PeerAsks(most), _options.AsksMax);
            if (asks.Add(asker, NextNumber()) is { } name)
            {
                return (asks, name);
            }

            // The link has just gone down; retry with a new instance.
            _peers.TryRemove(new KeyValuePair<NodePeer, PeerAsks>(to, asks));
        }
    }

    private void OnAsk(RemoteAsk ask)
    {
        var kind = ask.Envelope.BodyCase;
        _metrics.Handled(kind);
        if ((int)kind >= _handlers.Length || _handlers[(int)kind] is not { } handler)
        {
            ask.Answer(new Envelope { Failure = new Failure { Reason = Failure.Types.Reason.Unsupported } });
            return;
        }

        if (ask.Envelope.Shard != 0 && Homes.Find(ShardOf(ask.Envelope)).Kind != HomeKind.Here)
        {
            _metrics.WrongHome();
            ask.Fail(AskFailure.NotHere);
            return;
        }

        try
        {
            handler(ask);
        }
        catch (Exception failure)
        {
            // No exception from a handler may break the link, which other requests share.
            ClusterAskLog.HandlerFailed(_log, ask.From, failure);
            ask.Fail(AskFailure.Failed);
        }
    }
}
