using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Shared.Imap.Commands;

/// <summary>STATUS. RFC 9051 §6.3.11.</summary>
internal static class Status
{
    public static readonly ImapCommandSpec Spec = new("STATUS", ImapStates.LoggedIn, ImapNews.All, Execute);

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

        Folders.Find(session, name, folder =>
        {
            if (items.NeedsCounts)
            {
                session.Ask(
                    new ImapEffect.CountFolder(folder.Id),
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
        items.Write(session.Output, folder, session.IsUtf8, session.Options.MaxMessageSize);
        session.Ok("STATUS completed");
    }
}
