using MailCluster.Shared.Learning;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sharing;

namespace MailCluster.Shared.Imap.Commands;

/// <summary>SELECT. RFC 9051 §6.3.2, with CONDSTORE and QRESYNC (RFC 7162 §3.1.8, §3.2.5).</summary>
internal static class Select
{
    public static readonly ImapCommandSpec Spec = new("SELECT", ImapStates.LoggedIn, ImapUpdates.None, Execute);

    private static void Execute(ImapSession session, ref ImapArguments arguments) =>
        Open(session, ref arguments, isReadOnly: false);

    public static void Open(ImapSession session, ref ImapArguments arguments, bool isReadOnly)
    {
        Resync? resync = null;
        if (!arguments.TryTakeFolder(session.IsUtf8, out var name)
            || (arguments.TryTakeSpace() && !Resync.TryTake(session, ref arguments, out resync))
            || !arguments.IsAtEnd)
        {
            session.Bad("Missing mailbox name or invalid parameters");
            return;
        }

        if (session.Selection is not null)
        {
            session.Output.Say("* OK [CLOSED] Previous mailbox closed\r\n");
        }

        session.Leave();
        Folders.FindToOpen(session, name, (folder, all) => session.Ask(
            new ImapEffect.OpenFolder(folder.Id, isReadOnly) { Access = folder.Access },
            opened =>
            {
                if (opened.View is not { } view)
                {
                    Folders.NotThere(session);
                    return;
                }

                // IMAP4rev2 has no \Recent (RFC 9051 §2.3.2).
                var recentFrom = session.IsRevision2 ? new Uid(uint.MaxValue) : folder.RecentFrom;
                var mayChange = !isReadOnly && folder.Rights.HasAny(AccessRules.Changing);
                session.Open(new(view, !mayChange, recentFrom)
                {
                    Access = folder.Access, Role = LessonRules.RoleOf(folder),
                });
                session.Selection!.TakeRecent(opened);
                Describe(session, folder);
                if (session.IsRevision2)
                {
                    var listed = new ListedFolders(all, withSubscriptions: false).Of(folder);
                    listed = folder.Access is { IsInNamespace: true } ? listed with { HasChildren = null } : listed;
                    ImapResponses.List(session.Output, listed, isExtended: true, saysSubscribed: true, isUtf8: true);
                    session.Output.Say("\r\n");
                }

                if (resync is not null && resync.UidValidity == view.UidValidity)
                {
                    resync.SendChanges(session, () => End(session, folder, isReadOnly));
                    return;
                }

                End(session, folder, isReadOnly);
            }));
    }

    private static void End(ImapSession session, FolderRow folder, bool isReadOnly)
    {
        // EXAMINE leaves \Recent alone. It writes only once to an imported folder, whose UIDs are final from then on.
        var takesRecent = !isReadOnly && folder.Rights.Has(AccessRights.Seen);
        var uidNext = !takesRecent ? new Uid(1) : session.Selection!.View.UidNext;
        if (uidNext.Value > folder.RecentFrom.Value)
        {
            // A failure here is harmless: the same messages are reported as \Recent again.
            session.Ask(
                new ImapEffect.Change(new MailboxChange.SeeRecent(folder.Id, uidNext)),
                _ => Complete(session, isReadOnly),
                () => Complete(session, isReadOnly));
        }
        else
        {
            Complete(session, isReadOnly);
        }
    }

    private static void Describe(ImapSession session, FolderRow folder)
    {
        var selection = session.Selection!;
        var view = selection.View;
        var output = session.Output;
        ImapResponses.Flags(output, selection);
        output.Say($"* {view.Count} EXISTS\r\n");
        output.Say(session.IsRevision2 ? "" : $"* {selection.Recent.CountIn(view)} RECENT\r\n");
        var unseen = 0;
        foreach (var message in view.Messages())
        {
            unseen++;
            if (!message.IsSeen)
            {
                output.Say($"* OK [UNSEEN {unseen}] First unseen message\r\n");
                break;
            }
        }

        output.Say($"* OK [MAILBOXID ({ObjectIds.Of(folder, view.UidValidity)})] Permanent mailbox ID\r\n");
        output.Say($"* OK [UIDVALIDITY {view.UidValidity.Value}] UIDs are valid\r\n");
        output.Say($"* OK [UIDNEXT {view.UidNext.Value}] Predicted next UID\r\n");
        ImapResponses.HighestModSeq(output, view);
    }

    private static void Complete(ImapSession session, bool isReadOnly) =>
        session.OkAtOnce(
            isReadOnly ? "EXAMINE completed" : "SELECT completed",
            session.Selection!.IsReadOnly ? "READ-ONLY" : "READ-WRITE");
}
