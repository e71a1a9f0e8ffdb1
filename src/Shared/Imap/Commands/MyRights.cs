using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sharing;

namespace MailCluster.Shared.Imap.Commands;

/// <summary>MYRIGHTS. RFC 4314 §3.5: "MYRIGHTS" SP mailbox.</summary>
internal static class MyRights
{
    public static readonly ImapCommandSpec Spec = new("MYRIGHTS", ImapStates.LoggedIn, ImapUpdates.All, Execute);

    public static void Write(ImapSession session, FolderRow folder)
    {
        session.Output.Say("* MYRIGHTS ");
        session.Output.SayFolder(folder.Name, session.IsUtf8);
        session.Output.Say($" {RightsText.FormatForImap(folder.Rights)}\r\n");
    }

    private static void Execute(ImapSession session, ref ImapArguments arguments)
    {
        if (!arguments.TryTakeFolder(session.IsUtf8, out var name) || !arguments.IsAtEnd)
        {
            session.Bad("MYRIGHTS expects a mailbox name");
            return;
        }

        Folders.Find(session, name, AccessRights.Lookup, folder =>
        {
            Write(session, folder);
            session.Ok("MYRIGHTS completed");
        });
    }
}
