using System.Diagnostics;
using System.Runtime.CompilerServices;
using Akka.Actor;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Actors.Diagnosis.Timing;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Shards;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Cluster;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Cluster;

/// <summary>
/// Connects sessions, which live outside the cluster's actor system, to the shard region. It numbers their requests,
/// bounds what is in flight, applies deadlines and matches the replies. It does not route: the region finds the entity,
/// and the table of shards only tells when sending would be pointless.
/// </summary>
/// <remarks>
/// An entity is an actor that Akka places in a shard, such as the actor of a mailbox. The region is the Akka actor on
/// each node that forwards messages to the entities.
/// </remarks>
internal sealed class EntityRelay
{
    /// <summary>The request number of a notification, which gets no reply.</summary>
    private const ulong NoRequest = 0;

    private readonly RelayHandlers _handlers;
    private readonly RelayOptions _options;
    private readonly OwnerWaits _waits;
    private readonly NodePauses _pauses;

    public EntityRelay(
        ActorSystem system, IShardHomes owners, IClusterTransport transport, RelayOptions options, AskMetrics metrics,
        ILoggerFactory log)
    {
        System = system;
        Owners = owners;
        Transport = transport;
        Metrics = metrics;
        _options = options;
        Time = NodeSetup.Of(system).Time;
        _pauses = NodeSetup.Of(system).Pauses;
        Log = log.CreateLogger("MailCluster.Cluster");
        _handlers = new RelayHandlers(Time, Log);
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

    /// <summary>Sends a request to an entity, and repeats it as <see cref="RequestRetries"/> allows.</summary>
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
        var isIdempotent = isRepeatable || write is not null;
        var retries = new RequestRetries(this, message, to.Shard, deadline, isIdempotent);
        for (var timeLeft = deadline; timeLeft > TimeSpan.Zero; timeLeft = retries.ExtendDeadlineIfPassed())
        {
            var owner = Owners.Find(to.Shard);
            ThrowIfOwnerHasFailed(message, to.Shard, retries.Since);
            ThrowIfNoOwnerCanBeAsked(owner, retries.AskedOwner);
            try
            {
                if (IsReachable(owner))
                {
                    var timeout = retries.TimeoutAt(owner, timeLeft);
                    return await AskOnceAsync<TReply>(to, message, timeout, retries.IsRepeatedAfterMove, write?.Key);
                }
            }
            catch (AskFailedException failure)
            {
                write?.IsInDoubt |= RequestRetries.MayHaveBeenHandled(failure.Why);
                ThrowIfOwnerHasFailed(message, to.Shard, retries.Since);
                if (!retries.MayRepeat(failure.Why))
                {
                    throw;
                }

                retries.PrepareRepeat(owner, failure.Why);
                if (failure.Why == AskFailure.DeadlinePassed)
                {
                    // The attempt has waited already, so no pause follows.
                    continue;
                }
            }

            // The shard has no owner that can answer now. Pause, but go on as soon as it gets one.
            Metrics.Waited();
            var pause = retries.NextPause(_options);
            using var wait = CommandWaits.Begin(to.KindOfWait(isLocal: false), TargetOf(owner));
            await _waits.UntilAsync(to.Shard, owner, pause);
        }

        throw new AskFailedException(AskFailure.DeadlinePassed);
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
        var since = Time.GetTimestamp();
        var hint = Owners.Find(to.Shard);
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
            if (number == PendingRequests.Full)
            {
                Transport.CountUnsent(isFull: true);
                throw new AskFailedException(AskFailure.MailboxFull);
            }

            // The link is checked after the request is registered, so that a failing link cannot miss it.
            if (RegionFor(hint) is not { } region)
            {
                Transport.CountUnsent(isFull: false);
                throw new AskFailedException(AskFailure.NotHere);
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
    public void Tell(NodePeer to, object message) => Send(new NodeEnvelope(Owners.Self, to, NoRequest, message));

    /// <summary>
    /// Sets the handler for notifications to this node, and for messages that an entity passes to
    /// <see cref="Dispatch"/>. Call it before the node joins. The handler must return quickly.
    /// </summary>
    public void Handle<TMessage>(Action<EntityEnvelope, TMessage> handler) => _handlers.Handle(handler);

    /// <summary>Like <see cref="Handle"/>, for a request. The requester gets the result or the failure.</summary>
    public void Answer<TRequest>(Func<EntityEnvelope, TRequest, ValueTask<object>> handlerAsync) =>
        _handlers.Answer(handlerAsync);

    /// <inheritdoc cref="RelayHandlers.Dispatch"/>
    public void Dispatch(EntityEnvelope envelope) => _handlers.Dispatch(envelope);

    /// <summary>Returns the reply address for a request that has arrived over the network.</summary>
    public IActorRef ReplyTo(NodePeer requester, ulong request)
    {
        if (request == NoRequest)
        {
            return ActorRefs.Nobody;
        }

        return new ReplyRef(System, reply => Send(new NodeEnvelope(Owners.Self, requester, request, reply)));
    }

    /// <summary>
    /// Like the other overload, for a request that an entity will handle. The reply says how long a mailbox has held
    /// the request, so that the requester can tell a slow database from a slow node.
    /// </summary>
    /// <param name="traceParent">See <see cref="EntityEnvelope.TraceParent"/>.</param>
    public IActorRef ReplyTo(NodePeer requester, ulong request, EntityAddress entity, string traceParent)
    {
        if (request == NoRequest)
        {
            return ActorRefs.Nobody;
        }

        var arrived = Time.GetTimestamp();
        var isMailbox = EntityAddress.KindOf(entity.Id) == EntityKind.Mailbox;
        var name = isMailbox ? "mailbox request" : "limit request";
        var span = traceParent.Length == 0
            ? null
            : MailSpans.Begin(name, MailSpans.FromWire(traceParent), ActivityKind.Server);
        return new ReplyRef(System, SendReply);

        void SendReply(object reply)
        {
            span.End();
            var now = Time.GetTimestamp();
            var held = Time.GetElapsedTime(arrived, now) - _pauses.Within(arrived, now);
            var envelope = new NodeEnvelope(Owners.Self, requester, request, reply);
            Send(isMailbox ? envelope with { DatabaseTime = held } : envelope);
        }
    }

    /// <summary>Returns the timestamp that lies this far in the future.</summary>
    public long After(TimeSpan time) => Time.GetTimestamp() + (long)(time.TotalSeconds * Time.TimestampFrequency);

    /// <summary>Takes a notification for this node, or the reply to one of its requests.</summary>
    public void Receive(NodeEnvelope envelope)
    {
        if (envelope.To != Owners.Self)
        {
            // It was meant for an earlier process at this address, whose request numbers mean nothing here.
            return;
        }

        if (envelope.Request == NoRequest)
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
        Pending.Interrupt(request => IsLostWith(peer, hasLeft, request));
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

    /// <summary>Returns whether the reply to a request may never come, now that the link to the peer is down.</summary>
    private bool IsLostWith(NodePeer peer, bool hasLeft, PendingRequest request)
    {
        var owner = Owners.Find(request.Shard);
        if (owner.Peer == peer)
        {
            return true;
        }

        var wasSentToPeer = request.Owner == peer;
        if (hasLeft)
        {
            var wasHandedOver = owner.Kind is HomeKind.Here or HomeKind.There;
            return wasSentToPeer && !wasHandedOver;
        }

        // The region may have sent the request for a moving shard to any node.
        return wasSentToPeer || owner.Kind == HomeKind.Moving;
    }

    /// <summary>Ends a request that can neither be sent to the shard's present owner nor wait for another.</summary>
    /// <param name="askedOwner">See <see cref="RequestRetries.AskedOwner"/>.</param>
    private void ThrowIfNoOwnerCanBeAsked(ShardHome owner, ShardHome? askedOwner)
    {
        // A node without a lease knows no owners. It waits only while a late renewal may still bring them back.
        var knowsNoOwner = owner.Kind == HomeKind.Unknown && !Owners.IsRenewalLate;
        var wasAsked = owner == askedOwner;
        if (knowsNoOwner)
        {
            throw new AskFailedException(wasAsked ? AskFailure.Interrupted : AskFailure.NotHere);
        }

        // An owner that was asked and is unreachable may be dead, so the request waits for its successor.
        if (wasAsked && IsReachable(owner))
        {
            throw new AskFailedException(AskFailure.Interrupted);
        }
    }

    /// <summary>Ends a limit check that its sender can count locally, if a failed node keeps it waiting.</summary>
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
            return;
        }

        var isSent = Transport.TrySend(envelope);
        if (!isSent && envelope.Request != NoRequest)
        {
            Metrics.AnswerLost();
        }
        else if (envelope.Message is Status.Failure { Cause: AskFailedException { Why: AskFailure.NotHere } })
        {
            Metrics.WrongOwner();
        }
    }
}
