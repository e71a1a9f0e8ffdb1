using System.Collections.Immutable;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Shared.Imap.Commands;

/// <summary>STORE. RFC 9051 §6.4.6, with UNCHANGEDSINCE (RFC 7162 §3.1.3).</summary>
internal static class Store
{
    public static readonly ImapCommandSpec Spec =
        new("STORE", ImapStates.Selected, ImapUpdates.WithoutRemovals, Execute, ExecuteByUid);

    private static void Execute(ImapSession session, ref ImapArguments arguments) =>
        Execute(session, ref arguments, isUid: false);

    private static void ExecuteByUid(ImapSession session, ref ImapArguments arguments) =>
        Execute(session, ref arguments, isUid: true);

    private static void Execute(ImapSession session, ref ImapArguments arguments, bool isUid)
    {
        if (!arguments.TryTakeSet(out var set) || !arguments.TryTakeSpace()
            || !TryTakeModifier(ref arguments, out var unchangedSince)
            || TryTakeChange(ref arguments, out var isSilent) is not { } change)
        {
            session.Bad("STORE expects a message set, FLAGS and a list of flags");
            return;
        }

        var selection = session.Selection!;
        if (selection.IsReadOnly)
        {
            Folders.RefuseReadOnly(session);
            return;
        }

        if (!isUid && !set.IsWithin(selection.View))
        {
            session.Bad("There is no such message");
            return;
        }

        if (Folders.RefusesLongKeyword(session, change.KeywordsAdded))
        {
            return;
        }

        if (unchangedSince is not null)
        {
            Resync.UseModSeqs(session);
        }

        ImmutableArray<FolderMessage> messages =
            [.. selection.Find(set, isUid).Select(index => selection.View[index])];
        if (messages.IsEmpty)
        {
            session.Ok("STORE completed");
            return;
        }

        var store = new MailboxChange.SetFlags(
            selection.View.Folder, [.. messages.Select(static message => message.Number)], change, unchangedSince);
        Change(session, store, messages, (now, own) => Tell(session, now, messages, store, own, isSilent, isUid));
    }

    /// <summary>
    /// Applies the change. The commit is skipped if an up-to-date view shows that nothing would change.
    /// </summary>
    /// <param name="then">Receives the updated folder and the MODSEQs of the commits that were made.</param>
    private static void Change(
        ImapSession session, MailboxChange.SetFlags store, ImmutableArray<FolderMessage> messages,
        Action<OpenedFolder, HashSet<ModSeq>> then)
    {
        if (!ChangesNothing(store.Flags, messages, session.Selection!.View))
        {
            Commit(session, store, then);
            return;
        }

        session.Ask(new ImapEffect.Refresh(default), opened =>
        {
            if (opened is { IsExact: true, View: { } view } && ChangesNothing(store.Flags, messages, view))
            {
                then(opened, []);
            }
            else
            {
                Commit(session, store, then);
            }
        });
    }

    private static bool ChangesNothing(FlagChange change, ImmutableArray<FolderMessage> messages, FolderView view)
    {
        var keywords = change.KeywordsIn(view.Keywords);
        return change.KeywordsAdded.All(name => view.Keywords.Contains(name, StringComparer.OrdinalIgnoreCase))
            && messages.All(message => view.IndexOf(message.Uid) is >= 0 and var index
                && IsAsExpected(view[index], view[index], change, keywords));
    }

    private static void Commit(
        ImapSession session, MailboxChange.SetFlags store, Action<OpenedFolder, HashSet<ModSeq>> then)
    {
        session.Ask(new ImapEffect.Change(store), changed =>
        {
            if (changed.Outcome == ChangeOutcome.Done)
            {
                HashSet<ModSeq> own = [changed.ModSeq, .. changed.Parts.Select(static part => part.Changed.ModSeq)];
                session.Ask(new ImapEffect.Refresh(changed.ModSeq), opened => then(opened, own));
            }
            else
            {
                Folders.Refuse(session, changed.Outcome);
            }
        });
    }

    private static void Tell(
        ImapSession session, OpenedFolder opened, ImmutableArray<FolderMessage> before,
        MailboxChange.SetFlags store, HashSet<ModSeq> own, bool isSilent, bool isUid)
    {
        if (opened.View is not { } after)
        {
            _ = session.ReportUpdates(opened, ImapUpdates.All);
            return;
        }

        var asked = before.ToDictionary(static message => message.Uid);
        var failed = store.UnchangedSince is { } since
            ? before.Where(message => after.IndexOf(message.Uid) is >= 0 and var index
                && !own.Contains(after[index].ModSeq) && after[index].ModSeq.Value > since.Value).ToArray()
            : [];
        var refused = failed.Select(static message => message.Uid).ToHashSet();
        var selection = session.Selection!;
        var old = selection.View;
        var keywords = store.Flags.KeywordsIn(after.Keywords);
        // .SILENT suppresses the response unless another session also changed the message (RFC 9051 §6.4.6).
        selection.Tell(
            session, after, isUid ? ImapUpdates.All : ImapUpdates.WithoutRemovals,
            message => asked.TryGetValue(message.Uid, out var known)
                && (!isSilent || (IsAsExpected(known, message, store.Flags, keywords) && !session.IsCondStore)));
        if (!isSilent)
        {
            foreach (var message in before)
            {
                if (selection.View.IndexOf(message.Uid) is >= 0 and var index && !refused.Contains(message.Uid))
                {
                    ImapResponses.Changed(session.Output, selection, index, session.IsCondStore);
                }
            }
        }

        session.OkAtOnce(
            failed.Length == 0 ? "STORE completed" : "Some messages were modified by another session",
            failed.Length == 0 ? null
                : "MODIFIED " + SequenceSet.Of(failed.Select(
                    message => isUid ? message.Uid.Value : (uint)old.IndexOf(message.Uid) + 1)));
    }

    private static bool IsAsExpected(
        FolderMessage before, FolderMessage after, FlagChange change,
        (KeywordSet Removed, KeywordSet Added) keywords) =>
        change.Of(before.Flags) == after.Flags
        && before.AllKeywords.Change(keywords.Removed, keywords.Added) == after.AllKeywords;

    private static bool TryTakeModifier(ref ImapArguments arguments, out ModSeq? unchangedSince)
    {
        unchangedSince = null;
        if (!arguments.TryTake((byte)'('))
        {
            return true;
        }

        var isTaken = arguments.TryTakeWord("UNCHANGEDSINCE"u8) & arguments.TryTakeSpace();
        if (!isTaken || !arguments.TryTakeNumber64(out var since) || !arguments.TryTake((byte)')'))
        {
            return false;
        }

        unchangedSince = new ModSeq(since);
        return arguments.TryTakeSpace();
    }

    /// <summary>Parses ["+" / "-"] "FLAGS" [".SILENT"] SP flags. Returns null on a syntax error.</summary>
    private static FlagChange? TryTakeChange(ref ImapArguments arguments, out bool isSilent)
    {
        var isAdded = arguments.TryTake((byte)'+');
        var isRemoved = !isAdded && arguments.TryTake((byte)'-');
        isSilent = arguments.TryTakeWord("FLAGS.SILENT"u8);
        if ((!isSilent && !arguments.TryTakeWord("FLAGS"u8)) || !arguments.IsNext((byte)' ')
            || !(arguments.TryTakeSpace() || arguments.IsAtEnd)
            || !arguments.TryTakeFlags(out var flags, out var keywords) || !arguments.IsAtEnd)
        {
            return null;
        }

        return isAdded ? new(MessageAttributes.None, flags, false, [], keywords)
            : isRemoved ? new(flags, MessageAttributes.None, false, keywords, [])
            : new(FlagChange.All, flags, true, [], keywords);
    }
}
