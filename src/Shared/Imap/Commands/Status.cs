using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sharing;

namespace MailCluster.Shared.Imap.Commands;

/// <summary>STATUS. RFC 9051 §6.3.11.</summary>
internal static class Status
{
    public static readonly ImapCommandSpec Spec = new("STATUS", ImapStates.LoggedIn, ImapUpdates.All, Execute);

    private static void Execute(ImapSession session, ref ImapArguments arguments)
    {
        if (!arguments.TryTakeFolder(session.IsUtf8, out var name) || !arguments.TryTakeSpace()
            || StatusItems.Read(ref arguments) is not { } items || !arguments.IsAtEnd)
        {
            session.Bad("STATUS takes a mailbox and a list of items");
            return;
        }

        if (items.HasModSeq)
        {
            Resync.UseModSeqs(session);
        }

        Folders.Find(session, name, AccessRights.Read, folder =>
        {
            if (items.NeedsCounts)
            {
                session.Ask(
                    new ImapEffect.CountFolder(folder),
                    counts => Tell(session, items, folder with { Counts = counts }));
            }
            else
            {
                Tell(session, items, folder);
            }
        });
    }

    private static void Tell(ImapSession session, StatusItems items, FolderRow folder)
    {
        if (folder.Counts is { } counts && session.Selection is { } selection && selection.Is(folder))
        {
            // Add the messages that are \Recent in this session, which the stored count no longer includes.
            var recent = Math.Clamp(selection.Recent.CountIn(selection.View), counts.Recent, counts.Messages);
            folder = folder with { Counts = counts with { Recent = recent } };
        }

        items.Write(session.Output, folder, session.IsUtf8, session.Options.MaxMessageSize);
        session.Ok("STATUS completed");
    }
}
