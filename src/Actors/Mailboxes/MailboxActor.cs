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
/// The one writer of a mailbox (I3). A turn decides on speculative state, contributes to a commit unit and goes on;
/// what is committed comes back as a message, and only then is it shown and answered for.
/// </summary>
internal sealed class MailboxActor : UntypedActor, IWithStash, IDeliveryParticipant
{
    private const long NoEpoch = -1;

    private readonly MailboxParts _parts;
    private readonly MailboxId _mailbox = MailboxOf(Context.Self);
    private readonly ShardId _row;
    private readonly MailboxLoading _loading;
    private readonly IActorRef _self = Context.Self;
    private MailboxLedger? _ledger;
    private long _since;
    private long _epoch = NoEpoch;
    private bool _isAfterFailure;
    private bool _waitsForQuiet;

    public MailboxActor(MailboxParts parts)
    {
        _parts = parts;
        _row = ShardId.Of(_mailbox);
        _loading = new MailboxLoading(_mailbox, parts, this);
    }

    public IStash Stash { get; set; } = null!;

    private bool IsQuiet => _ledger is not { IsQuiet: false } && !_loading.IsRunning && Stash.IsEmpty;

    private DateTimeOffset Now => _parts.Time.GetUtcNow();

    private TimeSpan Elapsed => _parts.Time.GetElapsedTime(_since);

    /// <summary>One for all: each actor is called by the number of its mailbox.</summary>
    public static Props Props(MailboxParts parts) => Akka.Actor.Props.Create<MailboxActor>(parts)
        .WithDispatcher(NodeActors.AskedDispatcher).WithMailbox("mailcluster.requests")
        .WithStashCapacity(parts.Options.StashCapacity);

    public static MailboxId MailboxOf(IActorRef actor) =>
        new(long.Parse(actor.Path.Name, NumberStyles.None, CultureInfo.InvariantCulture));

    /// <summary>On the committer's thread.</summary>
    public void Ended(CommitUnit unit, CommitOutcome outcome)
    {
        _parts.News.Tell(_mailbox, MailboxNews.Committed);
        _self.Answer(new MailboxProtocol.CommitEnded(unit, outcome));
        _parts.Outstanding.End(_mailbox, unit);
    }

    /// <summary>On the thread of the last mailbox of the delivery.</summary>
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

    /// <summary>Also before a restart. What is put aside goes back to the mailbox, to be refused at its end.</summary>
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

    /// <summary>The store has no such mailbox.</summary>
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

    /// <summary>The store could not be asked; the next request after a while tries again.</summary>
    private void Unavailable(object message)
    {
        if (message is not MailboxProtocol.IRequest request)
        {
            InAnyState(message);
        }
        else if (!IsLoadedHere(request))
        {
            // Answered, or put aside for the load that has begun.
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

    /// <summary>This node was not its home when it looked; the next request looks again.</summary>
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
    /// False: this node is not its home, and the request is refused; or it is anew, and the request waits for the load
    /// that has begun.
    /// </summary>
    private bool IsLoadedHere(MailboxProtocol.IRequest request)
    {
        var home = _parts.Homes.Find(_row);
        if (home.Kind != HomeKind.Here)
        {
            // What is loaded stays for as long as nobody else has become its home.
            request.Refuse(AskFailure.NotHere, Sender);
            return false;
        }

        if (home.Epoch == _epoch)
        {
            return true;
        }

        // Others may have written meanwhile.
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

        // Pending writes end before the full load, which would leave their askers without an answer. During a large
        // COPY new writes go on, and the request is tried again when the COPY has ended.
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

    /// <summary>The state in memory is in doubt after a failed write.</summary>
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

    /// <summary>It writes under the epoch of now: what another home writes after the load fences it off.</summary>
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
            // Who waits is told, or has it loaded again.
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
            // Makes up for a quota warning lost in a crash. After a store failure the next write brings it.
            _ledger.WarnIfDue(Now);
        }
        else if (image.ModSeq != MailboxNews.Committed)
        {
            // Writes behind the failed one may have been committed without a notification.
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

    /// <summary>Under the epoch under which the load began.</summary>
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
