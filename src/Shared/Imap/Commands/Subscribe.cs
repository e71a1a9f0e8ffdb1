using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Shared.Imap.Commands;

/// <summary>SUBSCRIBE (RFC 9051 §6.3.7). The mailbox does not have to exist.</summary>
internal static class Subscribe
{
    public static readonly ImapCommandSpec Spec = new("SUBSCRIBE", ImapStates.LoggedIn, ImapUpdates.None, Execute);

    private static void Execute(ImapSession session, ref ImapArguments arguments) =>
        Change(session, ref arguments, isSubscribed: true);

    public static void Change(ImapSession session, ref ImapArguments arguments, bool isSubscribed)
    {
        if (!arguments.TryTakeFolder(session.IsUtf8, out var name) || !arguments.IsAtEnd)
        {
            session.Bad("Expected a mailbox name");
        }
        else if (name is null || !FolderName.IsValid(FolderName.Normalize(name)))
        {
            session.No("CANNOT", "Invalid mailbox name");
        }
        else
        {
            Change(session, FolderName.Normalize(name), isSubscribed);
        }
    }

    private static void Change(ImapSession session, string name, bool isSubscribed)
    {
        var change = new MailboxChange.Subscribe([name], isSubscribed);
        if (!isSubscribed)
        {
            Folders.Change(session, change, "UNSUBSCRIBE completed");
            return;
        }

        session.Ask(new ImapEffect.ListFolders(), folders =>
        {
            if (folders.Subscribed.Length >= FolderBook.FoldersMost && !folders.Subscribed.Contains(name))
            {
                Folders.Refuse(session, ChangeOutcome.LimitReached);
            }
            else
            {
                Folders.Change(session, change, "SUBSCRIBE completed");
            }
        });
    }
}
