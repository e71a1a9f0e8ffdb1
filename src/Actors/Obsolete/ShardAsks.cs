using System.Collections.Concurrent;
using Akka.Actor;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Actors.Runtime;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;
using Microsoft.Extensions.Logging;
using Envelope = MailCluster.Actors.Cluster.Wire.Envelope;
using Failure = MailCluster.Actors.Cluster.Wire.Failure;

namespace MailCluster.Actors.Cluster;

/// <summary>
/// Exchanges envelopes over the given links and matches replies to requests. It does not retry or follow a shard that
/// moves.
/// </summary>
[Obsolete(Superseded.ByClusterSharding)]
public sealed class ShardAsks : ILinkListener
{
    private readonly ConcurrentDictionary<Envelope.BodyOneofCase, Action<RemoteAsk>> _handlers = new();
    private readonly ConcurrentDictionary<(NodePeer Peer, ulong Number), IActorRef> _pending = new();
    private readonly ActorSystem _system;
    private long _numbers;

    public ShardAsks(
        ActorSystem system, IShardHomes homes, INodeLinks links, ShardAsksOptions options, AskMetrics metrics,
        ILoggerFactory log)
    {
        (_system, Homes, Links) = (system, homes, links);
        _ = (options, metrics, log);
    }

    public event Action<NodePeer>? LinkUp;

    public event Action<NodePeer>? LinkDown;

    public IShardHomes Homes { get; }

    public INodeLinks Links { get; }

    public static uint NumberOf(ShardId shard) => (uint)((shard.Cell * MailboxId.Shards) + shard.Number + 1);

    public void Handle(Envelope.BodyOneofCase kind, Action<RemoteAsk> handler) => _handlers[kind] = handler;

    public void HandleAsync(Envelope.BodyOneofCase kind, Func<RemoteAsk, ValueTask> handlerAsync) =>
        Handle(kind, ask => _ = AnswerAsync(ask, handlerAsync));

    public ValueTask<TReply> RouteAsync<TAsk, TReply>(TAsk ask, TimeSpan deadline)
        where TAsk : struct, IShardAsk<TReply> => Homes.Find(ask.Shard) switch
        {
            { Kind: HomeKind.Here } => ask.AskHere(deadline),
            { Kind: HomeKind.There } owner => ask.AskThere(this, owner.Peer, deadline),
            _ => ValueTask.FromException<TReply>(new AskFailedException(AskFailure.NotHere)),
        };

    public async ValueTask<Envelope> AskAsync(
        NodePeer to, Envelope request, TimeSpan patience, LinkLane lane = LinkLane.Asks)
    {
        var question = new Question<Envelope>(_system);
        var number = request.Ask = (ulong)Interlocked.Increment(ref _numbers);
        request.PatienceMilliseconds = (uint)Math.Clamp(patience.TotalMilliseconds, 1, int.MaxValue);
        _pending[(to, number)] = question;
        try
        {
            var answer = Tell(to, request, lane) ? await question.UntilAsync(patience) : null;
            return answer is null or { NotHere: not null } ? throw new AskFailedException(AskFailure.NotHere)
                : answer.Failure is { } failure ? throw new AskFailedException(EntityWire.ReasonOf(failure))
                : answer;
        }
        finally
        {
            _pending.TryRemove((to, number), out _);
        }
    }

    public bool Tell(NodePeer to, Envelope message, LinkLane lane = LinkLane.Asks) => Links.TrySend(to, message, lane);

    void ILinkListener.Up(NodePeer peer, int wireVersion) => LinkUp?.Invoke(peer);

    void ILinkListener.Down(NodePeer peer)
    {
        foreach (var (_, asker) in _pending.Where(request => request.Key.Peer == peer))
        {
            asker.Refuse(AskFailure.Interrupted);
        }

        LinkDown?.Invoke(peer);
    }

    void ILinkListener.Received(NodePeer from, ReadOnlyMemory<byte> frame)
    {
        var ask = new RemoteAsk(this, from, Envelope.Parser.ParseFrom(frame.Span));
        if (ask.Envelope.IsAnswer)
        {
            _pending.GetValueOrDefault((from, ask.Envelope.Ask))?.Answer(ask.Envelope);
        }
        else if (_handlers.TryGetValue(ask.Envelope.BodyCase, out var handler))
        {
            handler(ask);
        }
        else
        {
            ask.Answer(new Envelope { Failure = new Failure { Reason = Failure.Types.Reason.Unsupported } });
        }
    }

    private static async Task AnswerAsync(RemoteAsk ask, Func<RemoteAsk, ValueTask> handlerAsync)
    {
        try
        {
            await handlerAsync(ask);
        }
        catch (Exception failure)
        {
            ask.Fail((failure as AskFailedException)?.Why ?? AskFailure.Failed);
        }
    }
}
