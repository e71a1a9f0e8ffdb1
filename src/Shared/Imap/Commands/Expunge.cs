using System.Collections.Immutable;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sharing;

namespace MailCluster.Shared.Imap.Commands;

/// <summary>
/// EXPUNGE (RFC 9051 §6.4.3). UID EXPUNGE removes only the \Deleted messages in its UID set (RFC 4315 §2.1). With
/// QRESYNC, the OK includes the new HIGHESTMODSEQ (RFC 7162 §3.2.7, §3.2.9).
/// </summary>
internal static class Expunge
{
    public static readonly ImapCommandSpec Spec =
        new("EXPUNGE", ImapStates.Selected, ImapUpdates.All, Execute, ExecuteByUid);

    /// <summary>
    /// The retry limit for conflicts with sessions that remove the same messages. Each conflict means that another
    /// session made progress, so a client sees an error only under heavy contention.
    /// </summary>
    public const int AttemptsMax = 20;

    private static void Execute(ImapSession session, ref ImapArguments arguments)
    {
        if (!arguments.IsAtEnd)
        {
            session.Bad("EXPUNGE takes no arguments");
        }
        else if (IsAllowed(session))
        {
            Remove(session, null, () => session.Ok("EXPUNGE completed", withModSeq: session.IsQresync));
        }
    }

    private static void ExecuteByUid(ImapSession session, ref ImapArguments arguments)
    {
        if (!arguments.TryTakeSet(out var set) || !arguments.IsAtEnd)
        {
            session.Bad("UID EXPUNGE expects a UID set");
        }
        else if (IsAllowed(session))
        {
            Remove(
                session, set == SequenceSet.Saved ? session.Selection!.SavedUids : set,
                () => session.Ok("UID EXPUNGE completed", withModSeq: session.IsQresync));
        }
    }

    /// <summary>Removes the messages that are marked \Deleted now, by this or any other session.</summary>
    /// <param name="only">The UIDs to consider, or null for all.</param>
    /// <param name="isOptional">Nothing is removed without the right, but that is no error.</param>
    public static void Remove(
        ImapSession session, SequenceSet? only, Action then, bool isOptional = false, int attempt = 1) =>
        session.Ask(new ImapEffect.Refresh(default), opened =>
        {
            var mayRemove = session.Selection!.Rights.Has(AccessRights.Expunge);
            if (opened.View is not { } view || (isOptional && !mayRemove))
            {
                then();
                return;
            }

            var deleted = Deleted(view, only);
            if (deleted.IsEmpty && mayRemove)
            {
                then();
                return;
            }

            var remove = MailboxChange.Remove.Of(view.Folder, deleted);
            session.Ask(new ImapEffect.Change(remove), changed =>
            {
                if (changed.Outcome == ChangeOutcome.Done)
                {
                    then();
                }
                else if (changed.Outcome == ChangeOutcome.Conflict && attempt < AttemptsMax)
                {
                    Remove(session, only, then, isOptional, attempt + 1);
                }
                else
                {
                    Folders.Refuse(session, changed.Outcome);
                }
            });
        });

    private static bool IsAllowed(ImapSession session)
    {
        if (session.Selection!.IsReadOnly)
        {
            Folders.RefuseReadOnly(session);
        }

        return !session.Selection.IsReadOnly;
    }

    private static ImmutableArray<FolderMessage> Deleted(FolderView view, SequenceSet? only)
    {
        var messages = only is null ? view.Messages() : only.Find(view, isUid: true).Select(index => view[index]);
        return [.. messages.Where(static message => message.IsDeleted)];
    }
}
