using Akka.Actor;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Actors.Mailboxes;

/// <summary>
/// How an instance comes to its state: not before all writes that its mailbox has in the lane have ended, those of
/// earlier instances too, because a load that misses one would give its numbers again (I4). When there are any, an
/// empty unit takes its place behind them, and the load begins when that has ended. Nothing here waits: both ends come
/// as messages.
/// </summary>
internal sealed class MailboxLoading(MailboxId mailbox, MailboxParts parts, IDeliveryParticipant participant)
{
    private CommitUnit? _fence;
    private object? _ticket;

    public bool IsRunning => _fence is not null || _ticket is not null;

    /// <summary>Set once a request has needed more than a brief load gives.</summary>
    public bool LoadsAll { get; set; }

    /// <summary>False: there is no place in the lane; later perhaps.</summary>
    public bool TryBegin(IActorRef self)
    {
        _ticket = null;
        if (!parts.Outstanding.Any(mailbox))
        {
            Load(self);
            return true;
        }

        // A delivery that is still on its way through other mailboxes would come into the lane behind the fence.
        parts.Outstanding.Held(mailbox)?.TryGiveUp();
        parts.Metrics.Fenced();
        parts.Outstanding.Begin(mailbox);
        _fence = new CommitUnit(1);
        if (_fence.Contribute(parts.Committer, participant))
        {
            return true;
        }

        parts.Outstanding.End(mailbox);
        _fence = null;
        return false;
    }

    /// <summary>When this was the fence, all before it in the lane has ended too, however it did.</summary>
    public void Pass(CommitUnit unit, IActorRef self)
    {
        if (ReferenceEquals(unit, _fence))
        {
            _fence = null;
            Load(self);
        }
    }

    /// <summary>Ends the load; false if the ticket is not that of the current load.</summary>
    public bool TryEnd(object ticket)
    {
        if (!ReferenceEquals(ticket, _ticket))
        {
            return false;
        }

        _ticket = null;
        return true;
    }

    public MailboxLedger NewLedger(MailboxImage image, MailboxQuota? quota, ShardEpoch home)
    {
        var state = new MailboxState(
            mailbox, image.LastNumber, image.ModSeq, image.Folders.First(IsInbox).UidNext, image.Inbox,
            image.ForeignUniqueIds, image.TakenNumbers.AsSpan());
        var watch = new QuotaWatch(mailbox, parts.Notices, quota, image.IsWarned);
        var ledger = new MailboxLedger(state, FolderChanges.Of(state, image), watch, home, parts, participant);
        ledger.Begin(image);
        return ledger;
    }

    private static bool IsInbox(FolderImage folder) => folder.Folder == FolderId.Inbox;

    private void Load(IActorRef self)
    {
        var ticket = _ticket = new object();
        ReadAsync(ticket).PipeTo(
            self, useConfigureAwait: true, failure: failure => new MailboxProtocol.LoadFailed(ticket, failure));
    }

    private async Task<MailboxProtocol.Loaded> ReadAsync(object ticket)
    {
        var loadsAll = LoadsAll;
        var quota = parts.Notices is { Quotas: var quotas }
            ? await quotas.FindAsync(mailbox, CancellationToken.None) : null;
        var image = loadsAll
            ? await parts.Store.LoadAsync(mailbox, CancellationToken.None)
            : await parts.Store.LoadBriefAsync(mailbox, parts.Options.InboxListedMax, CancellationToken.None);
        return image is null || image.Folders.Any(IsInbox) ? new(ticket, image, quota) : throw new NoInboxException();
    }
}
