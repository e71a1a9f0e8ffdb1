using Akka.Actor;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Actors.Mailboxes;

/// <summary>
/// The contributions of one instance, in the order of its turns. A unit with several mailboxes has its place in the
/// lane from the first of them, so it may end before one that this mailbox contributed earlier; what it did is
/// published only in the order of turns, or numbers and UIDs would appear out of order.
/// </summary>
internal sealed class PendingWrites
{
    private readonly List<PendingWrite> _writes = [];
    private int _head;

    public bool IsEmpty => _head == _writes.Count;

    /// <summary>A later write has ended before an earlier one.</summary>
    public bool IsOutOfOrder { get; private set; }

    public void Add(PendingWrite write) => _writes.Add(write);

    /// <summary>Returns null if no delivery is pending.</summary>
    public PendingWrite? LastDelivery() => _writes.FindLast(static write => write?.Event is MailboxEvent.MessageAdded);

    /// <summary>False: not one of this instance, or given up.</summary>
    public bool TryEnd(CommitUnit unit, CommitOutcome outcome)
    {
        for (var i = _head; i < _writes.Count; i++)
        {
            if (ReferenceEquals(_writes[i].Unit, unit))
            {
                _writes[i].Outcome = outcome;
                IsOutOfOrder |= i > _head;
                return true;
            }
        }

        return false;
    }

    /// <summary>The oldest, when it has ended.</summary>
    public bool TryTake(out PendingWrite write)
    {
        if (IsEmpty || _writes[_head].Outcome is null)
        {
            write = null!;
            IsOutOfOrder = IsOutOfOrder && AnyEnded();
            return false;
        }

        write = _writes[_head];
        _writes[_head++] = null!;
        if (_head == _writes.Count)
        {
            _writes.Clear();
            _head = 0;
        }
        else if (_head >= 256 && _head * 2 >= _writes.Count)
        {
            _writes.RemoveRange(0, _head);
            _head = 0;
        }

        return true;
    }

    /// <summary>Nobody knows whether these are written; their askers are told so.</summary>
    public void GiveUp(AskFailure why)
    {
        for (var i = _head; i < _writes.Count; i++)
        {
            _writes[i].Asker.Refuse(why);
            _writes[i].InterruptReaders();
        }

        _writes.Clear();
        _head = 0;
        IsOutOfOrder = false;
    }

    private bool AnyEnded()
    {
        for (var i = _head; i < _writes.Count; i++)
        {
            if (_writes[i].Outcome is not null)
            {
                return true;
            }
        }

        return false;
    }
}

/// <param name="unit">The commit unit that the write belongs to.</param>
/// <param name="event">Null: a removal with nothing left to remove, which ends after those that do remove.</param>
/// <param name="asker">Who asked for a removal; nobody for a delivery, whose acceptor waits for the unit.</param>
internal sealed class PendingWrite(CommitUnit unit, MailboxEvent? @event, IActorRef asker)
{
    public CommitUnit Unit { get; } = unit;

    public MailboxEvent? Event { get; } = @event;

    public IActorRef Asker { get; } = asker;

    /// <summary>Mailbox size in octets below which this removal allows the next quota notice.</summary>
    public long? RearmBelow { get; init; }

    public bool IsNotice { get; init; }

    /// <summary>What the asker is told after the commit.</summary>
    public object Reply { get; init; } = MailboxProtocol.Removed.Yes;

    /// <summary>False if more commits of the same request follow. A failure is reported in any case.</summary>
    public bool IsAnswered { get; init; } = true;

    /// <summary>Done after the commit, before the asker is told.</summary>
    public Action? Then { get; init; }

    /// <summary>What it names may be gone: that the store refuses it says nothing of this mailbox.</summary>
    public bool MayConflict { get; init; }

    public CommitOutcome? Outcome { get; set; }

    /// <summary>Requests for a snapshot that wait until this write has ended.</summary>
    public List<IActorRef>? Readers { get; set; }

    /// <summary>Makes the readers repeat their requests, which then wait for the mailbox to be loaded again.</summary>
    public void InterruptReaders() => Readers?.ForEach(static reader => reader.Refuse(AskFailure.Interrupted));
}
