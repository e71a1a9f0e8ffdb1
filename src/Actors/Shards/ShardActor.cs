using System.Globalization;
using Akka.Actor;
using MailCluster.Actors.Limits;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Runtime;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Shards;

/// <summary>
/// The actor for one of the 128 shard groups. It is the parent of the group's SourcesActor and mailbox actors, which it
/// starts on their first message; idle mailbox actors are stopped. It only routes messages, so a child's failure does
/// not affect it.
/// </summary>
internal sealed class ShardActor(ShardActors shards, int number) : UntypedActor, IWithTimers
{
    private const string IdleTimer = "idle";

    /// <summary>
    /// Idle checks per idle timeout. With four, an idle actor stops at most a quarter of the timeout late.
    /// </summary>
    private const int LooksPerIdleTimeout = 4;

    private readonly ActorsMetrics _metrics = NodeSetup.Of(Context.System).Metrics;
    private readonly Dictionary<MailboxId, Entity> _mailboxes = [];
    private IActorRef? _sources;
    private int _looks;

    public ITimerScheduler Timers { get; set; } = null!;

    private MailboxRegion Region => shards.Mailboxes!;

    public static Props Props(ShardActors shards, int number) =>
        Akka.Actor.Props.Create<ShardActor>(shards, number).WithDispatcher(NodeActors.InlineDispatcher);

    protected override void PreStart() => shards.Started(number, Self);

    protected override void PreRestart(Exception reason, object message)
    {
        Refusal.Lost(Context, message);
        base.PreRestart(reason, message);
    }

    protected override void PostStop()
    {
        shards.Ended(number, Self);
        shards.Mailboxes?.Ended(_mailboxes.Count);
        foreach (var (message, sender) in _mailboxes.Values.SelectMany(entity => entity.Waiting ?? []))
        {
            Refusal.Lost(_metrics, message, AskFailure.Stopped, sender);
        }
    }

    protected override SupervisorStrategy SupervisorStrategy() => Supervision.RestartCounted(_metrics);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case SourceProtocol.Command:
                _sources ??= Context.ActorOf(shards.Sources!, "sources");
                _sources.Forward(message);
                break;
            case ShardProtocol.ToMailbox to:
                PassOn(to.Mailbox, to.Message, Sender);
                break;
            case ShardProtocol.Passivate passivate:
                OnPassivate(Sender, passivate.Told);
                break;
            case Terminated ended:
                OnEnded(ended.ActorRef);
                break;
            case Look:
                LookForIdle();
                break;
            case ShardProtocol.RowsLeft left:
                OnRowsLeft(left);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void PassOn(MailboxId mailbox, object message, IActorRef sender)
    {
        if (!_mailboxes.TryGetValue(mailbox, out var entity))
        {
            if (!HasRoom())
            {
                Refusal.Lost(_metrics, message, AskFailure.MailboxFull, sender);
                return;
            }

            entity = Start(mailbox);
        }

        if (entity.Waiting is null)
        {
            entity.Told++;
            (entity.LastTold, entity.IsAskedToEnd) = (_looks, false);
            entity.Actor.Tell(message, sender);
        }
        else if (entity.Waiting.Count < Region.Options.StashCapacity)
        {
            entity.Waiting.Add((message, sender));
        }
        else
        {
            Refusal.Lost(_metrics, message, AskFailure.MailboxFull, sender);
        }
    }

    private Entity Start(MailboxId mailbox)
    {
        var name = mailbox.Value.ToString(CultureInfo.InvariantCulture);
        var entity = new Entity(Context.Watch(Context.ActorOf(Region.MailboxProps, name)));
        _mailboxes.Add(mailbox, entity);
        Region.Started();
        if (!Timers.IsTimerActive(IdleTimer))
        {
            Timers.StartPeriodicTimer(IdleTimer, Look.Instance, Region.Options.IdleTimeout / LooksPerIdleTimeout);
        }

        return entity;
    }

    /// <summary>
    /// Whether another mailbox actor may start. At the limit, asks the longest-idle actor to stop, preferring one that
    /// was not asked already. Returns false only at twice the limit.
    /// </summary>
    private bool HasRoom()
    {
        var most = Region.Options.AliveMaxOfShard;
        if (_mailboxes.Count < most)
        {
            return true;
        }

        Entity? longest = null;
        foreach (var entity in _mailboxes.Values)
        {
            if (entity.Waiting is null && (longest is null
                || (entity.IsAskedToEnd, entity.LastTold).CompareTo((longest.IsAskedToEnd, longest.LastTold)) < 0))
            {
                longest = entity;
            }
        }

        longest?.AskToEnd();
        return _mailboxes.Count < 2 * most;
    }

    private void LookForIdle()
    {
        _looks++;
        foreach (var entity in _mailboxes.Values)
        {
            if (entity.Waiting is null && _looks - entity.LastTold > LooksPerIdleTimeout)
            {
                entity.AskToEnd();
            }
        }
    }

    /// <summary>
    /// Stops an idle actor, unless it was sent a request after being asked to stop. Otherwise its mailbox is empty and
    /// it expects no replies.
    /// </summary>
    private void OnPassivate(IActorRef actor, long told)
    {
        if (_mailboxes.TryGetValue(MailboxActor.MailboxOf(actor), out var entity) && entity.Told == told
            && entity.Waiting is null)
        {
            entity.Waiting = [];
            _metrics.Passivated();
            Context.Stop(actor);
        }
    }

    private void OnEnded(IActorRef actor)
    {
        var mailbox = MailboxActor.MailboxOf(actor);
        if (!_mailboxes.Remove(mailbox, out var entity))
        {
            return;
        }

        Region.Ended(1);
        if (_mailboxes.Count == 0)
        {
            Timers.Cancel(IdleTimer);
        }

        foreach (var (message, sender) in entity.Waiting ?? [])
        {
            PassOn(mailbox, message, sender);
        }
    }

    private void OnRowsLeft(ShardProtocol.RowsLeft left)
    {
        foreach (var (mailbox, entity) in _mailboxes)
        {
            var row = ShardId.Of(mailbox);
            foreach (var gone in left.Rows)
            {
                if (gone.Shard == row && entity.Waiting is null)
                {
                    entity.Actor.Tell(new MailboxProtocol.Left(gone.Epoch));
                    entity.AskToEnd();
                }
            }
        }
    }

    private sealed class Entity(IActorRef actor)
    {
        public IActorRef Actor => actor;

        /// <summary>Number of requests forwarded to the actor so far.</summary>
        public long Told { get; set; }

        /// <summary>The number of the idle check at which the last request arrived.</summary>
        public int LastTold { get; set; }

        public bool IsAskedToEnd { get; set; }

        /// <summary>Requests held for the next actor while this one stops; null while it is running.</summary>
        public List<(object Message, IActorRef Sender)>? Waiting { get; set; }

        public void AskToEnd()
        {
            IsAskedToEnd = true;
            actor.Tell(new ShardProtocol.MayEnd(Told));
        }
    }

    private sealed record Look
    {
        public static readonly Look Instance = new();
    }
}
