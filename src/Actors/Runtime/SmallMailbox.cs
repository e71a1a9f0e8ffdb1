using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Dispatch.MessageQueues;

namespace MailCluster.Actors.Runtime;

/// <summary>
/// The Akka mailbox of all our actors. It takes 64 bytes when empty, whereas Akka's own preallocates room for 32
/// messages. The HOCON setting <c>capacity</c> limits <see cref="IRefusable"/> messages; 0 means no limit. A mailbox
/// lives as long as its actor, so it also maintains the count of running actors.
/// </summary>
public sealed class SmallMailbox(Settings settings, Config config)
    : MailboxType(settings, config), IProducesMessageQueue<SmallMailbox.Messages>
{
    private readonly int _capacity = config?.GetInt("capacity", 0) is > 0 and var set ? set : int.MaxValue;
    private readonly ActorsMetrics _metrics = NodeSetup.Of(settings).Metrics;

    public override IMessageQueue Create(IActorRef owner, ActorSystem system)
    {
        // Akka's own actors are not counted. Entities are at /system/sharding/mail/SHARD/ENTITY.
        var path = owner.Path;
        var isCounted = (path.Depth > 1 && path.ParentOf(1).Name == "user")
            || (path.Depth == 5 && path.ParentOf(3).Name == "mail");
        if (isCounted)
        {
            _metrics.Alive(1);
        }

        return new Messages(_capacity, _metrics, isCounted);
    }

    /// <summary>The message queue. It is a deque, because a stash puts messages back at the front.</summary>
    public sealed class Messages : IMessageQueue, IUnboundedDequeBasedMessageQueueSemantics
    {
        private readonly int _capacity;
        private readonly ActorsMetrics _metrics;
        private readonly bool _isCounted;
        private readonly Lock _gate = new();
        private Envelope _first;
        private LinkedList<Envelope>? _more;
        private volatile int _count;

        internal Messages(int capacity, ActorsMetrics metrics, bool isCounted) =>
            (_capacity, _metrics, _isCounted) = (capacity, metrics, isCounted);

        public bool HasMessages => _count > 0;

        public int Count => _count;

        public void Enqueue(IActorRef receiver, Envelope envelope)
        {
            lock (_gate)
            {
                if (_count < _capacity || envelope.Message is not IRefusable)
                {
                    if (_count++ == 0)
                    {
                        _first = envelope;
                    }
                    else
                    {
                        (_more ??= new()).AddLast(envelope);
                    }

                    return;
                }
            }

            Refusal.Lost(_metrics, envelope.Message, AskFailure.MailboxFull, envelope.Sender);
        }

        public void EnqueueFirst(Envelope envelope)
        {
            lock (_gate)
            {
                if (_count++ > 0)
                {
                    (_more ??= new()).AddFirst(_first);
                }

                _first = envelope;
            }
        }

        public bool TryDequeue(out Envelope envelope)
        {
            lock (_gate)
            {
                envelope = _first;
                if (_count == 0)
                {
                    return false;
                }

                if (--_count == 0)
                {
                    _first = default;
                }
                else
                {
                    _first = _more!.First!.Value;
                    _more.RemoveFirst();
                }

                return true;
            }
        }

        /// <summary>Moves the remaining messages to dead letters after the actor has stopped.</summary>
        public void CleanUp(IActorRef owner, IMessageQueue deadletters)
        {
            while (TryDequeue(out var envelope))
            {
                deadletters.Enqueue(owner, envelope);
            }

            if (_isCounted)
            {
                _metrics.Alive(-1);
            }
        }
    }
}
