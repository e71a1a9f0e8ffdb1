using System.Globalization;
using Akka.Actor;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Shards;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Mailboxes;

/// <summary>
/// The single writer of a mailbox (invariant I3). It decides each request on speculative state, contributes to a write
/// batch and continues without waiting. The outcome comes back as a message. Only then does the change become visible
/// and the request get its reply.
/// </summary>
internal sealed class MailboxActor : UntypedActor, IWithStash, IDeliveryParticipant
{
    private const long NoEpoch = -1;

    private readonly MailboxDependencies _parts;
    private readonly MailboxId _mailbox = MailboxOf(Context.Self);
    private readonly ShardId _row;
    private readonly MailboxLoading _loading;
    private readonly IActorRef _self = Context.Self;
    private MailboxLedger? _ledger;
    private long _since;
    private long _epoch = NoEpoch;
    private bool _isAfterFailure;
    private bool _waitsForQuiet;

    public MailboxActor(MailboxDependencies parts)
    {
        _parts = parts;
        _row = ShardId.Of(_mailbox);
        _loading = new MailboxLoading(_mailbox, parts, this);
    }

    public IStash Stash { get; set; } = null!;

    private bool IsQuiet => _ledger is not { IsQuiet: false } && !_loading.IsRunning && Stash.IsEmpty;

    private DateTimeOffset Now => _parts.Time.GetUtcNow();

    private TimeSpan Elapsed => _parts.Time.GetElapsedTime(_since);

    /// <summary>
    /// Returns the Props that all mailbox actors share. Each actor gets its mailbox id from its own name.
    /// </summary>
    public static Props Props(MailboxDependencies parts) => Akka.Actor.Props.Create<MailboxActor>(parts)
        .WithDispatcher(NodeActors.AskedDispatcher).WithMailbox("mailcluster.requests")
        .WithStashCapacity(parts.Options.StashCapacity);

    public static MailboxId MailboxOf(IActorRef actor) =>
        new(long.Parse(actor.Path.Name, NumberStyles.None, CultureInfo.InvariantCulture));

    /// <summary>Runs on the store writer's thread.</summary>
    public void Ended(CommitUnit unit, CommitOutcome outcome)
    {
        _parts.News.Tell(_mailbox, MailboxNotifications.Committed);
        _self.Answer(new MailboxProtocol.CommitEnded(unit, outcome));
        _parts.Outstanding.End(_mailbox, unit);
    }

    /// <summary>Runs on the thread of the delivery's last mailbox.</summary>
    public void Placed(Deliver delivery)
    {
        _parts.Outstanding.Release(_mailbox, delivery);
        _self.Answer(new MailboxProtocol.Released(delivery));
    }

    protected override void PreStart() => Load();

    protected override void PreRestart(Exception reason, object message)
    {
        Refusal.Lost(Context, message);
        base.PreRestart(reason, message);
    }

    /// <summary>
    /// Requeues the stashed requests. A restarted actor handles them; if the actor stops, they are refused.
    /// </summary>
    protected override void PostStop()
    {
        _ledger?.GiveUp(AskFailure.Failed);
        Stash.UnstashAll();
    }

    protected override void OnReceive(object message) =>
        throw new InvalidOperationException("The mailbox actor received a message before it entered a state.");

    private void Loading(object message)
    {
        switch (message)
        {
            case MailboxProtocol.CommitEnded ended:
                _loading.Pass(ended.Unit, Self);
                break;
            case MailboxProtocol.Loaded loaded when _loading.TryEnd(loaded.Ticket):
                OnLoaded(loaded);
                break;
            case MailboxProtocol.LoadFailed failed when _loading.TryEnd(failed.Ticket):
                OnLoadFailed(failed.Failure);
                break;
            case MailboxProtocol.IRequest request:
                if (IsLoadedHere(request))
                {
                    Stash.PutAside(request, Context);
                }

                break;
            default:
                InAnyState(message);
                break;
        }
    }

    private void Active(object message)
    {
        switch (message)
        {
            case MailboxProtocol.CommitEnded ended:
                OnCommitEnded(ended.Unit, ended.Outcome, _ledger!);
                break;
            case MailboxProtocol.Released released:
                if (_ledger!.TryRelease(released.Delivery.Unit))
                {
                    _ledger.WarnIfDue(Now);
                    Stash.UnstashAll();
                    ContinueCopy(_ledger);
                }

                break;
            case MailboxProtocol.IRequest request:
                if (IsLoadedHere(request))
                {
                    Handle(request, _ledger!);
                }

                break;
            default:
                InAnyState(message);
                break;
        }
    }

    /// <summary>The state in which the mailbox does not exist in the store.</summary>
    private void Missing(object message)
    {
        if (message is not MailboxProtocol.IRequest request)
        {
            InAnyState(message);
        }
        else if (IsLoadedHere(request))
        {
            request.Missing(Sender);
        }
    }

    /// <summary>The state after a store failure. The first request after a short delay tries to load again.</summary>
    private void Unavailable(object message)
    {
        if (message is not MailboxProtocol.IRequest request)
        {
            InAnyState(message);
        }
        else if (!IsLoadedHere(request))
        {
            // The request was refused, or stashed for the load that has just started.
        }
        else if (Elapsed < _parts.Options.RetryAfter)
        {
            request.Refuse(AskFailure.Failed, Sender);
        }
        else
        {
            Stash.PutAside(request, Context);
            Load();
        }
    }

    /// <summary>
    /// The state in which this node does not own the mailbox. Each request checks the ownership again.
    /// </summary>
    private void Away(object message)
    {
        if (message is not MailboxProtocol.IRequest request)
        {
            InAnyState(message);
        }
        else if (IsLoadedHere(request))
        {
            request.Refuse(AskFailure.NotHere, Sender);
        }
    }

    private void InAnyState(object message)
    {
        switch (message)
        {
            case MailboxProtocol.Left left when left.Epoch >= _epoch:
                // The shard has left this node: the state in memory is out of date.
                _ledger?.GiveUp(AskFailure.Interrupted);
                GoAway();
                break;
            case ShardProtocol.MayEnd may when IsQuiet:
                Sender.Tell(new ShardProtocol.Passivate(may.Told));
                break;
        }
    }

    /// <summary>
    /// Checks that this node owns the mailbox under the epoch of the last load. Otherwise it returns false, and the
    /// request is either refused (this node is not the owner) or stashed for a reload (the epoch is new).
    /// </summary>
    private bool IsLoadedHere(MailboxProtocol.IRequest request)
    {
        var home = _parts.Homes.Find(_row);
        if (home.Kind != HomeKind.Here)
        {
            // Keep the loaded state, which stays valid unless another node becomes the owner.
            request.Refuse(AskFailure.NotHere, Sender);
            return false;
        }

        if (home.Epoch == _epoch)
        {
            return true;
        }

        // Other nodes may have written in the meantime.
        _ledger?.GiveUp(AskFailure.Interrupted);
        Stash.PutAside(request, Context);
        Load();
        return false;
    }

    private void Handle(MailboxProtocol.IRequest request, MailboxLedger ledger)
    {
        if (ledger.TryHandle(request, _waitsForQuiet, Stash, Context, Now))
        {
            ContinueCopy(ledger);
            return;
        }

        // Wait for pending writes before the full load, which would leave their callers without a reply. During a large
        // COPY, new writes continue, and the request is retried when the COPY has ended.
        Stash.StashOrRefuse(request, Context);
        _loading.LoadsAll = true;
        _waitsForQuiet = !ledger.IsCopying;
        if (ledger.IsQuiet)
        {
            Load();
        }
    }

    private void ContinueCopy(MailboxLedger ledger)
    {
        if (!ledger.TryContinueCopy(Now))
        {
            Discard(ledger);
        }
    }

    /// <summary>Discards the in-memory state, which is unreliable after a failed write.</summary>
    private void Discard(MailboxLedger ledger)
    {
        var wasRollingBack = ledger.IsRollingBack;
        _parts.Metrics.Reloading();
        ledger.GiveUp(ledger.IsAtHome ? AskFailure.Failed : AskFailure.Interrupted);
        _isAfterFailure = true;
        if (wasRollingBack)
        {
            // A load would repeat the rollback at once, in a loop for as long as the store fails.
            _ledger = null;
            BecomeUnavailable();
        }
        else
        {
            Load();
        }
    }

    private void OnCommitEnded(CommitUnit unit, CommitOutcome outcome, MailboxLedger ledger)
    {
        var (wasOutOfOrder, wasCopying) = (ledger.IsOutOfOrder, ledger.IsCopying);
        var isReleased = ledger.TryRelease(unit);
        if (!ledger.TryEnd(unit, outcome))
        {
            MailboxLog.Reloading(_parts.Log, _mailbox.Value, outcome);
            Discard(ledger);
            return;
        }

        if (_waitsForQuiet && ledger.IsQuiet)
        {
            Load();
            return;
        }

        ledger.WarnIfDue(Now);
        if (isReleased || (wasOutOfOrder && !ledger.IsOutOfOrder) || (wasCopying && !ledger.IsCopying))
        {
            Stash.UnstashAll();
        }

        ContinueCopy(ledger);
    }

    /// <summary>Loads the mailbox under the current epoch, so the store rejects its writes after a takeover.</summary>
    private void Load()
    {
        _ledger = null;
        _waitsForQuiet = false;
        var home = _parts.Homes.Find(_row);
        if (home.Kind != HomeKind.Here)
        {
            GoAway();
            return;
        }

        _epoch = home.Epoch;
        _since = _parts.Time.GetTimestamp();
        Become(Loading);
        if (!_loading.TryBegin(Self))
        {
            BecomeUnavailable();
        }
    }

    private void OnLoaded(MailboxProtocol.Loaded loaded)
    {
        if (!IsStillHome())
        {
            // The stashed requests are refused or trigger a new load.
            GoAway();
            return;
        }

        if (loaded.Image is not { } image)
        {
            _parts.Metrics.LoadEnded(Elapsed, failed: false, missing: true);
            MailboxLog.Missing(_parts.Log, _mailbox.Value);
            Become(Missing);
            Stash.UnstashAll();
            return;
        }

        _parts.Metrics.LoadEnded(Elapsed, failed: false, missing: false);
        _ledger = _loading.NewLedger(image, loaded.Quota, new ShardEpoch(_row, _epoch));
        if (!_isAfterFailure)
        {
            // Send a quota warning that a crash may have lost. After a store failure, the next write sends it.
            _ledger.WarnIfDue(Now);
        }
        else if (image.ModSeq != MailboxNotifications.Committed)
        {
            // Writes queued after the failed one may have been committed without a notification.
            _parts.News.Tell(_mailbox, image.ModSeq);
        }

        _isAfterFailure = false;
        Become(Active);
        Stash.UnstashAll();
        ContinueCopy(_ledger);
    }

    private void OnLoadFailed(Exception failure)
    {
        if (!IsStillHome())
        {
            GoAway();
            return;
        }

        _parts.Metrics.LoadEnded(Elapsed, failed: true, missing: false);
        MailboxLog.LoadFailed(_parts.Log, _mailbox.Value, failure);
        BecomeUnavailable();
    }

    /// <summary>Returns whether this node still owns the mailbox under the epoch in which the load began.</summary>
    private bool IsStillHome() =>
        _parts.Homes.Find(_row) is { Kind: HomeKind.Here } home && home.Epoch == _epoch;

    private void GoAway()
    {
        _ledger = null;
        _epoch = NoEpoch;
        Become(Away);
        Stash.UnstashAll();
    }

    private void BecomeUnavailable()
    {
        _since = _parts.Time.GetTimestamp();
        Become(Unavailable);
        Stash.UnstashAll();
    }
}
