using MailCluster.Shared.Mailboxes.Folders;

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

        Folders.Find(session, name, folder =>
        {
            if (folder.Id == FolderId.Inbox)
            {
                session.No("CANNOT", "INBOX cannot be deleted");
                return;
            }

            if (session.Selection?.View.Folder == folder.Id)
            {
                session.Output.Say("* OK [CLOSED] No mailbox is selected now\r\n");
                session.Leave();
            }

            Folders.Change(session, new MailboxChange.DeleteFolder(folder.Id), "DELETE completed");
        });
    }
}
