using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sharing;

namespace MailCluster.Shared.Imap.Commands;

/// <summary>DELETE (RFC 9051 §6.3.5) removes a mailbox and its messages, but keeps its children.</summary>
internal static class Delete
{
    public static readonly ImapCommandSpec Spec = new("DELETE", ImapStates.LoggedIn, ImapUpdates.None, Execute);

    private static void Execute(ImapSession session, ref ImapArguments arguments)
    {
        if (!arguments.TryTakeFolder(session.IsUtf8, out var name) || !arguments.IsAtEnd)
        {
            session.Bad("DELETE expects a mailbox name");
            return;
        }

        Folders.Find(session, name, AccessRights.DeleteFolder, folder =>
        {
            if (folder.Id == FolderId.Inbox)
            {
                session.No("CANNOT", "INBOX cannot be deleted");
                return;
            }

            if (session.Selection?.Is(folder) == true)
            {
                session.Output.Say("* OK [CLOSED] No mailbox is selected now\r\n");
                session.Leave();
            }

            var delete = new ImapEffect.Change(new MailboxChange.DeleteFolder(folder.Id)) { Access = folder.Access };
            Folders.Change(session, delete, "DELETE completed");
        });
    }
}
