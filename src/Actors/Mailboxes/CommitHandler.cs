using MailCluster.Actors.Runtime;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Actors.Mailboxes;

/// <summary>
/// Applies the outcomes of write batches for a <see cref="MailboxLedger"/>, in the order in which the mailbox made the
/// writes. A committed write becomes visible, and a failed one is reverted. Its request then gets the reply.
/// </summary>
internal readonly struct CommitHandler(
    MailboxState state, FolderChanges folders, LedgerWriter writer, ChangeHandler changes, QuotaWarnings warnings,
    MailboxMetrics metrics)
{
    /// <summary>
    /// Applies the outcome of a write batch. Returns false if the state may now be wrong; no further reply may then be
    /// based on it.
    /// </summary>
    public bool TryEnd(CommitUnit unit, CommitOutcome outcome)
    {
        if (!writer.Pending.TryEnd(unit, outcome))
        {
            // The write batch is from an earlier actor or was abandoned. The later load already includes it.
            return true;
        }

        while (writer.Pending.TryTake(out var write))
        {
            if (write.Outcome == CommitOutcome.Committed)
            {
                Publish(write);
            }
            else
            {
                Abandon(write);
                if (!IsStateValidAfter(write))
                {
                    write.InterruptReaders();
                    return false;
                }
            }

            SendWaitingSnapshots(write);
        }

        return true;
    }

    /// <summary>
    /// Returns false if the state may be wrong after a failed write, because a row was not as expected or the store
    /// failed.
    /// </summary>
    private static bool IsStateValidAfter(PendingWrite failed)
    {
        var isChange = failed is { Reply: MailboxProtocol.Changed, MayConflict: false };
        if (isChange || failed.AddsKeywords)
        {
            // The keywords and UIDVALIDITY that the write assigned are in memory but not in the store.
            return false;
        }

        return failed.Outcome switch
        {
            CommitOutcome.LaneFull => true,

            // A delivery that another mailbox declined only leaves a gap in the ids.
            CommitOutcome.Refused => failed.MayConflict || failed.Unit.IsRefused,
            _ => false,
        };
    }

    private void Publish(PendingWrite write)
    {
        switch (write.Event)
        {
            case MailboxEvent.MessageAdded added:
                folders.Publish(added);
                metrics.Added();
                break;
            case MailboxEvent.MessagesRemoved removed:
                metrics.Removed(removed.Numbers.Length);
                break;
        }

        if (write.Event is not null && folders.IsInboxListed)
        {
            state.Publish(write.Event);
        }

        warnings.Committed(write);
        write.Then?.Invoke();

        // Notify the listeners before replying, so that the caller sees its own change.
        changes.Announce(write);
        if (write.IsAnswered)
        {
            write.Asker.Answer(write.Reply);
        }
    }

    /// <summary>Reverts a failed write, and reports the failure to its caller.</summary>
    private void Abandon(PendingWrite write)
    {
        if (write.Event is not null)
        {
            state.Abandon(write.Event);
            metrics.Abandoned();
        }

        if (write.Outcome == CommitOutcome.StoreFailed && !writer.IsOwnedHere)
        {
            // Nothing was written. The caller retries at the new owner.
            write.Asker.Refuse(AskFailure.NotHere);
        }
        else if (write.Reply is MailboxProtocol.Changed)
        {
            write.Asker.Answer(MailboxProtocol.Changed.Not(isConflict: write.Outcome == CommitOutcome.Refused));
        }
        else
        {
            // This answers a POP3 removal. A delivery has no asker, because its caller awaits the write batch.
            write.Asker.Answer(MailboxProtocol.Removed.No);
        }
    }

    private void SendWaitingSnapshots(PendingWrite write)
    {
        if (write.Readers is null)
        {
            return;
        }

        foreach (var reader in write.Readers)
        {
            reader.Answer(new MailboxProtocol.Snapshot(state.Snapshot()));
        }
    }
}
