using System.Collections.Immutable;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sharing;

namespace MailCluster.Shared.Imap.Commands;

/// <summary>FETCH. RFC 9051 §6.4.5, with CHANGEDSINCE (RFC 7162 §3.1.4.1) and VANISHED (§3.2.6).</summary>
internal static class Fetch
{
    public static readonly ImapCommandSpec Spec =
        new("FETCH", ImapStates.Selected, ImapUpdates.WithoutRemovals, Execute, ExecuteByUid, SendsFetch: true)
        {
            ReadsView = true,
        };

    /// <summary>Clients ask for the MIME header of every part of a message in one command.</summary>
    private const int SectionsMax = 1000;

    /// <summary>
    /// The size limit of the item list in bytes. It is lower than the line limit because each response repeats the
    /// list.
    /// </summary>
    private const int ItemOctetsMax = 96 * 1024;

    /// <summary>Sends the messages of all pipelined commands, and then each command's own tagged reply.</summary>
    public static void Execute(ImapSession session, FetchRun run)
    {
        var view = session.Selection!.View;
        var fetch = EffectOf(
            session, run.Plan, [.. run.Uids.Select(view.IndexOf).Where(static index => index >= 0)]);
        session.Ask(fetch, ReplyToEach, () => session.TryLater(run));

        void ReplyToEach(Fetched fetched)
        {
            for (var i = 0; i < run.Tags.Length; i++)
            {
                var uid = run.Uids[i].Value;
                session.Tag = run.Tags[i];
                Reply(
                    session, new(Only(uid, fetched.Gone), Downgraded: Only(uid, fetched.Downgraded)),
                    isLast: i == run.Tags.Length - 1);
            }
        }

        static uint[]? Only(uint uid, IReadOnlyList<uint>? uids) => uids?.Contains(uid) == true ? [uid] : null;
    }

    private static void Execute(ImapSession session, ref ImapArguments arguments) =>
        Execute(session, ref arguments, isUid: false);

    private static void ExecuteByUid(ImapSession session, ref ImapArguments arguments) =>
        Execute(session, ref arguments, isUid: true);

    private static void Execute(ImapSession session, ref ImapArguments arguments, bool isUid)
    {
        var reader = new FetchReader();
        if (!arguments.TryTakeSet(out var set) || !arguments.TryTakeSpace() || arguments.Rest.Length > ItemOctetsMax
            || !reader.TryRead(ref arguments, SectionsMax) || !arguments.IsAtEnd)
        {
            session.Bad("FETCH expects a message set and a list of data items");
            return;
        }

        var selection = session.Selection!;
        var view = selection.View;
        if (!isUid && !set.IsWithin(view))
        {
            session.Bad("There is no such message");
            return;
        }

        var plan = reader.Plan(isUid);
        if (plan.WithRemoved && !(isUid && session.IsQresync))
        {
            session.Bad("VANISHED requires UID FETCH and ENABLE QRESYNC");
            return;
        }

        if (plan.ChangedSince is not null || (plan.Items & FetchItems.ModSeq) != 0)
        {
            Resync.UseModSeqs(session);
        }

        ImmutableArray<int> indexes =
        [
            .. selection.Find(set, isUid)
                .Where(index => plan.ChangedSince is not { } since || view[index].ModSeq.Value > since.Value),
        ];
        if (plan.WithRemoved)
        {
            session.Ask(new ImapEffect.FindRemoved(view.Folder, plan.ChangedSince!.Value), removed =>
            {
                Resync.SendVanished(session, view, removed, set == SequenceSet.Saved ? selection.SavedUids : set);
                See(session, plan, indexes);
            });
            return;
        }

        See(session, plan, indexes);
    }

    /// <summary>Sets \Seen unless the client uses PEEK, and then sends the messages with their new flags.</summary>
    private static void See(ImapSession session, FetchPlan plan, ImmutableArray<int> indexes)
    {
        var selection = session.Selection!;
        var setsSeen = plan.SetsSeen && !selection.IsReadOnly && selection.Rights.Has(AccessRights.Seen);
        ImmutableArray<MessageNumber> unseen = setsSeen
            ? [.. indexes.Select(index => selection.View[index]).Where(static message => !message.IsSeen)
                .Select(static message => message.Number)]
            : [];
        if (unseen.IsEmpty)
        {
            Send(session, plan, indexes);
            return;
        }

        // If the flags cannot be written, the messages are still sent.
        var sendUnchanged = () => Send(session, plan, indexes);
        var seen = new FlagChange(MessageAttributes.None, MessageAttributes.Seen, false, [], []);
        session.Ask(
            new ImapEffect.Change(new MailboxChange.SetFlags(selection.View.Folder, unseen, seen, null)),
            changed => session.Ask(
                new ImapEffect.Refresh(changed.ModSeq), opened => SendWithFlags(session, plan, indexes, opened),
                sendUnchanged),
            sendUnchanged);
    }

    private static void SendWithFlags(
        ImapSession session, FetchPlan plan, ImmutableArray<int> indexes, OpenedFolder opened)
    {
        var view = session.Selection!.View;
        if (session.TryAdvance(
            opened, ImapUpdates.WithoutRemovals, message => indexes.BinarySearch(view.IndexOf(message.Uid)) >= 0))
        {
            // With CONDSTORE, changed flags must be sent with UID and MODSEQ (RFC 7162 §3.1).
            var items = FetchItems.Attributes | (session.IsCondStore ? FetchItems.Uid | FetchItems.ModSeq : 0);
            Send(session, plan with { Items = plan.Items | items }, indexes);
        }
    }

    private static void Send(ImapSession session, FetchPlan plan, ImmutableArray<int> indexes) =>
        session.Ask(EffectOf(session, plan, indexes), fetched => Reply(session, fetched, isLast: true));

    private static ImapEffect.Fetch EffectOf(ImapSession session, FetchPlan plan, ImmutableArray<int> indexes) => new(
        plan, session.Selection!.View, session.Selection.Recent, indexes, session.IsUtf8, session.IsRevision2);

    /// <param name="isLast">No other command is in progress, so untagged updates may precede the reply.</param>
    private static void Reply(ImapSession session, Fetched fetched, bool isLast)
    {
        // Tell the client which messages were downgraded (RFC 6858 §3).
        var code = fetched.Downgraded is { } uids ? $"DOWNGRADED {SequenceSet.Of(uids)}" : null;
        if (fetched.IsAnyUnknown)
        {
            session.No("UNKNOWN-CTE", "The transfer encoding of a part is not known");
        }
        else if (fetched.Gone is not null)
        {
            session.No("EXPUNGEISSUED", "Some of the messages have been removed");
        }
        else if (isLast)
        {
            session.Ok("FETCH completed", code);
        }
        else
        {
            session.OkAtOnce("FETCH completed", code);
        }
    }
}
