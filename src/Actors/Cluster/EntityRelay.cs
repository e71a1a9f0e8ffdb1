using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.CompilerServices;
using Akka.Actor;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Shards;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Timing;
using MailCluster.Shared.Cluster;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Cluster;

/// <summary>
/// Connects sessions, which live outside the cluster's actor system, to the shard region. It numbers their requests,
/// bounds what is in flight, applies deadlines and matches the replies. It does not route: the region finds the entity,
/// and the table of shards only tells when sending would be pointless.
/// </summary>
internal sealed class EntityRelay
{
    private readonly ConcurrentDictionary<Type, Action<EntityEnvelope>> _handlers = new();
    private readonly RelayOptions _options;
    private readonly OwnerWaits _waits;
    private readonly NodePauses _pauses;

    public EntityRelay(
        ActorSystem system, IShardHomes owners, IClusterTransport transport, RelayOptions options, AskMetrics metrics,
        ILoggerFactory log)
    {
        (System, Owners, Transport, _options, Metrics) = (system, owners, transport, options, metrics);
        Time = NodeSetup.Of(system).Time;
        _pauses = NodeSetup.Of(system).Pauses;
        Log = log.CreateLogger("MailCluster.Cluster");
        Pending = new PendingRequests(options);
        _waits = new OwnerWaits(system, owners, options.WaitsMax);
        HandOffs = new HandOffs(this, options);
        Failures = new OwnerFailures(this);
        owners.Changed += _waits.OwnersChanged;
        owners.Changed += HandOffs.OwnersChanged;
    }

    /// <summary>Raised, on any thread, when another node becomes reachable or unreachable.</summary>
    public event Action<NodePeer>? LinkUp;

    /// <inheritdoc cref="LinkUp"/>
    public event Action<NodePeer>? LinkDown;

    /// <summary>The node's own actor system, which outlives the cluster's.</summary>
    public ActorSystem System { get; }

    public IShardHomes Owners { get; }

    public IClusterTransport Transport { get; }

    public PendingRequests Pending { get; }

    public HandOffs HandOffs { get; }

    public OwnerFailures Failures { get; }

    public AskMetrics Metrics { get; }

    public TimeProvider Time { get; }

    public ILogger Log { get; }

    /// <summary>Sends a request to an entity, and repeats it as long as <see cref="HandOffs"/> allows.</summary>
    /// <param name="isRepeatable">
    /// True if handling the request twice does no harm. It is then also repeated after a lost reply.
    /// </param>
    /// <param name="write">Supplies the idempotency key, which makes a write repeatable.</param>
    /// <exception cref="AskFailedException">
    /// There was no reply. After <see cref="AskFailure.Interrupted"/> or <see cref="AskFailure.DeadlinePassed"/> the
    /// request may have been handled.
    /// </exception>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<TReply> AskAsync<TReply>(
        EntityAddress to, object message, TimeSpan deadline, bool isRepeatable, KeyedWrite? write = null)
        where TReply : notnull
    {
        var (since, seen) = (Time.GetTimestamp(), Owners.Find(to.Shard));
        var step = deadline;

        // This owner may have handled a request that it must not get twice.
        ShardHome? asked = null;
        for (var (tries, left) = (0, deadline); left > TimeSpan.Zero; left = TimeLeft())
        {
            var hint = Owners.Find(to.Shard);
            ThrowIfOwnerHasFailed(message, to.Shard, since);
            if ((hint.Kind == HomeKind.Unknown && !Owners.IsRenewalLate) || (hint == asked && IsReachable(hint)))
            {
                throw new AskFailedException(hint == asked ? AskFailure.Interrupted : AskFailure.NotHere);
            }

            try
            {
                if (IsReachable(hint))
                {
                    left = IsSentOnce(hint) ? HandOffs.Timeout - Time.GetElapsedTime(since) : left;
                    return await AskOnceAsync<TReply>(
                        to, message, left, isRepeatable || write is not null || message is IResetByMove, write?.Key);
                }
            }
            catch (AskFailedException failure)
            {
                write?.IsInDoubt |= failure.Why is not (AskFailure.NotHere or AskFailure.MailboxFull);
                ThrowIfOwnerHasFailed(message, to.Shard, since);
                if (!MayRepeat(failure.Why))
                {
                    throw;
                }

                asked = failure.Why != AskFailure.NotHere && IsSentOnce(hint) ? hint : asked;
                ClusterAskLog.GoesOn(Log, to.Shard, failure.Why);
                if (failure.Why == AskFailure.DeadlinePassed)
                {
                    // A timer may fire slightly early.
                    deadline = Time.GetElapsedTime(since);
                    continue;
                }
            }

            Metrics.Waited();
            var pause = _options.PauseAfter(tries++, deadline - Time.GetElapsedTime(since));
            using var wait = CommandWaits.Begin(to.KindOfWait(isLocal: false), TargetOf(hint));
            await _waits.UntilAsync(to.Shard, hint, pause);
        }

        throw new AskFailedException(AskFailure.DeadlinePassed);

        bool IsSentOnce(ShardHome at) => at.Kind != HomeKind.Moving && HandOffs.IsSentOnce(message, to.Shard, seen);

        bool MayRepeat(AskFailure why) => why == AskFailure.NotHere
            || (why is AskFailure.Interrupted or AskFailure.DeadlinePassed
                && (isRepeatable || write is not null
                    || (message is IResetByMove && HandOffs.MayWait(message, to.Shard, seen))));

        TimeSpan TimeLeft() => HandOffs.TimeLeft(message, to.Shard, seen, since, step, ref deadline);
    }

    /// <summary>Sends a request to an entity before it returns its task, and does not repeat it.</summary>
    /// <param name="isRepeatedAfterMove">True if the caller repeats a request that a move has interrupted.</param>
    /// <param name="grace">How long a reply is still awaited after the deadline that the entity is given.</param>
    /// <exception cref="AskFailedException">
    /// There was no reply. After <see cref="AskFailure.NotHere"/> or <see cref="AskFailure.MailboxFull"/> nothing was
    /// done.
    /// </exception>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<TReply> AskOnceAsync<TReply>(
        EntityAddress to, object message, TimeSpan deadline, bool isRepeatedAfterMove = false, WriteKey? key = null,
        TimeSpan grace = default)
        where TReply : notnull
    {
        var (since, hint) = (Time.GetTimestamp(), Owners.Find(to.Shard));
        var question = new Question<TReply>(System);
        var owner = hint.Kind == HomeKind.There ? hint.Peer : default;
        var isLimitCheck = message is ILocallyCounted { MayCountLocally: true };
        var pending = new PendingRequest(question, to.Shard, owner, EntityWire.OctetsOf(message))
        {
            Seen = hint,
            LimitCheckSince = isLimitCheck ? since : null,
            IsRepeatedAfterMove = isRepeatedAfterMove,
        };
        var number = Pending.TryAdd(pending);
        var wait = CommandWaits.Begin(to.KindOfWait(isLocal: hint.Kind == HomeKind.Here), TargetOf(hint));
        AskFailure? why = null;
        try
        {
            // The link is checked after the request is registered, so that a failing link cannot miss it.
            if (number == 0 || RegionFor(hint) is not { } region)
            {
                Transport.CountUnsent(isFull: number == 0);
                throw new AskFailedException(number == 0 ? AskFailure.MailboxFull : AskFailure.NotHere);
            }

            var envelope = new EntityEnvelope(to, message)
            {
                ReplyTo = question,
                From = Owners.Self,
                Request = number,
                Key = key,
                Deadline = After(deadline),
                TraceParent = wait.Span.ForWire(),
            };
            InlineDispatcher.TellAtOnce(region, envelope, ActorRefs.NoSender);
            if (isLimitCheck)
            {
                Failures.WatchRequests();
            }

            return await question.UntilAsync(deadline + grace);
        }
        catch (AskFailedException failure)
        {
            why = failure.Why;
            throw;
        }
        finally
        {
            Pending.Remove(number);
            wait.End(pending.DatabaseTime);
            Metrics.Ended(message, hint.Kind == HomeKind.Here, Time.GetElapsedTime(since), why);
        }
    }

    /// <summary>Sends a notification to an entity. Returns false if it is unreachable; it may be lost anyway.</summary>
    public bool Tell(EntityAddress to, object message)
    {
        if (RegionFor(Owners.Find(to.Shard)) is not { } region)
        {
            Transport.CountUnsent(isFull: false);
            return false;
        }

        InlineDispatcher.TellAtOnce(region, new EntityEnvelope(to, message) { From = Owners.Self }, ActorRefs.NoSender);
        return true;
    }

    /// <summary>Sends a notification to a node, which may be this one. It may be lost.</summary>
    public void Tell(NodePeer to, object message) => Send(new NodeEnvelope(Owners.Self, to, 0, message));

    /// <summary>
    /// Sets the handler for notifications to this node, and for messages that an entity passes to
    /// <see cref="Dispatch"/>. Call it before the node joins. The handler must return quickly.
    /// </summary>
    public void Handle<TMessage>(Action<EntityEnvelope, TMessage> handler) =>
        _handlers[typeof(TMessage)] = envelope => handler(envelope, (TMessage)envelope.Message);

    /// <summary>Like <see cref="Handle"/>, for a request. The requester gets the result or the failure.</summary>
    public void Answer<TRequest>(Func<EntityEnvelope, TRequest, ValueTask<object>> handlerAsync) =>
        Handle<TRequest>((envelope, request) => _ = AnswerAsync(envelope, handlerAsync(envelope, request)));

    public void Dispatch(EntityEnvelope envelope)
    {
        if (envelope.IsExpired(Time))
        {
            return;
        }

        try
        {
            if (_handlers.TryGetValue(envelope.Message.GetType(), out var handler))
            {
                handler(envelope);
                return;
            }
        }
        catch (Exception failure)
        {
            ClusterAskLog.HandlerFailed(Log, envelope.From, failure);
        }

        envelope.ReplyTo.Refuse(AskFailure.Failed);
    }

    /// <summary>Returns the reply address for a request that has arrived over the network.</summary>
    public IActorRef ReplyTo(NodePeer requester, ulong request) => request == 0
        ? ActorRefs.Nobody
        : new ReplyRef(System, reply => Send(new NodeEnvelope(Owners.Self, requester, request, reply)));

    /// <summary>
    /// Like the other overload, for a request that an entity will handle. The reply says how long a mailbox has held
    /// the request, so that the requester can tell a slow database from a slow node.
    /// </summary>
    /// <param name="traceParent">See <see cref="EntityEnvelope.TraceParent"/>.</param>
    public IActorRef ReplyTo(NodePeer requester, ulong request, EntityAddress entity, string traceParent)
    {
        if (request == 0)
        {
            return ActorRefs.Nobody;
        }

        var arrived = Time.GetTimestamp();
        var isMailbox = EntityAddress.KindOf(entity.Id) == EntityKind.Mailbox;
        var name = isMailbox ? "mailbox request" : "limit request";
        var span = traceParent.Length == 0
            ? null
            : MailSpans.Begin(name, MailSpans.FromWire(traceParent), ActivityKind.Server);
        return new ReplyRef(System, reply =>
        {
            span.End();
            var now = Time.GetTimestamp();
            var held = Time.GetElapsedTime(arrived, now) - _pauses.Within(arrived, now);
            var envelope = new NodeEnvelope(Owners.Self, requester, request, reply);
            Send(isMailbox ? envelope with { DatabaseTime = held } : envelope);
        });
    }

    /// <summary>Returns the timestamp that lies this far in the future.</summary>
    public long After(TimeSpan time) => Time.GetTimestamp() + (long)(time.TotalSeconds * Time.TimestampFrequency);

    public void Receive(NodeEnvelope envelope)
    {
        if (envelope.To != Owners.Self)
        {
            // It was meant for an earlier process at this address, whose request numbers mean nothing here.
            return;
        }

        if (envelope.Request == 0)
        {
            Dispatch(new EntityEnvelope(default, envelope.Message) { From = envelope.From });
        }
        else if (Pending.Find(envelope.Request) is { } request)
        {
            request.DatabaseTime = envelope.DatabaseTime;
            request.Asker.Answer(envelope.Message);
        }
    }

    public void PeerUp(NodePeer peer)
    {
        _waits.Linked(peer);
        LinkUp?.Invoke(peer);
    }

    /// <param name="hasLeft">
    /// True if the peer has stopped in an orderly way, so it has answered the requests for the shards it handed over.
    /// </param>
    public void PeerDown(NodePeer peer, bool hasLeft)
    {
        Pending.Interrupt(request => Owners.Find(request.Shard) is var now && (now.Peer == peer
            || (request.Owner == peer && !(hasLeft && now.Kind is HomeKind.Here or HomeKind.There))
            || (now.Kind == HomeKind.Moving && !hasLeft)));
        Failures.LinkEnded(peer, hasLeft);
        LinkDown?.Invoke(peer);
    }

    /// <summary>Fails all requests, because the region has stopped with its actor system.</summary>
    public void RegionStopped() => Pending.Interrupt(static _ => true);

    private static WaitTarget TargetOf(ShardHome hint) => new(Node: hint.Kind == HomeKind.There ? hint.Peer : default);

    /// <summary>
    /// Returns null if the region would send a message to an unreachable node, where it would be stuck for seconds.
    /// </summary>
    private ICanTell? RegionFor(ShardHome hint) => hint.Kind switch
    {
        HomeKind.Here => Transport.Region,
        HomeKind.There when Transport.IsUp(hint.Peer) => Transport.Region,
        HomeKind.Moving when Transport.ReachesAllMembers => Transport.Region,
        _ => null,
    };

    private bool IsReachable(ShardHome hint) => RegionFor(hint) is not null;

    private void ThrowIfOwnerHasFailed(object message, ShardId shard, long since)
    {
        if (message is not ILocallyCounted { MayCountLocally: true })
        {
            return;
        }

        if (Failures.Blocks(shard, since))
        {
            throw new AskFailedException(AskFailure.Interrupted) { HasOwnerFailed = true };
        }

        Failures.NoteWait(since);
    }

    private void Send(NodeEnvelope envelope)
    {
        if (envelope.To == envelope.From)
        {
            Receive(envelope);
        }
        else if (!Transport.TrySend(envelope) && envelope.Request != 0)
        {
            Metrics.AnswerLost();
        }
        else if (envelope.Message is Status.Failure { Cause: AskFailedException { Why: AskFailure.NotHere } })
        {
            Metrics.WrongOwner();
        }
    }

    private async Task AnswerAsync(EntityEnvelope envelope, ValueTask<object> answer)
    {
        try
        {
            envelope.ReplyTo.Answer(await answer);
        }
        catch (AskFailedException failure)
        {
            envelope.ReplyTo.Refuse(failure.Why);
        }
        catch (Exception failure)
        {
            // The requester must get a reply, whatever the exception.
            ClusterAskLog.HandlerFailed(Log, envelope.From, failure);
            envelope.ReplyTo.Refuse(AskFailure.Failed);
        }
    }
}
