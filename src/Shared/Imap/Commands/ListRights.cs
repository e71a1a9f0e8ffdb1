using MailCluster.Shared.Sharing;
using MailCluster.Shared.Text;

namespace MailCluster.Shared.Imap.Commands;

/// <summary>
/// LISTRIGHTS. RFC 4314 §3.4: "LISTRIGHTS" SP mailbox SP identifier. The owner always has all rights, and each right
/// can be given to anybody else on its own.
/// </summary>
internal static class ListRights
{
    public static readonly ImapCommandSpec Spec = new("LISTRIGHTS", ImapStates.LoggedIn, ImapUpdates.All, Execute);

    private static void Execute(ImapSession session, ref ImapArguments arguments)
    {
        if (!SetAcl.TryTakeEntry(session, ref arguments, out var name, out var identifier) || !arguments.IsAtEnd)
        {
            session.Bad("LISTRIGHTS expects a mailbox name and an identifier");
            return;
        }

        Folders.Find(session, name, AccessRights.Administer, folder =>
        {
            var owner = folder.Access?.Address ?? session.Identity!.Address;
            var isOwner = DomainName.FoldAddress(Grantee.Complete(identifier, owner)) == DomainName.FoldAddress(owner);
            var all = RightsText.FormatForImap(AccessRights.Owner);
            session.Output.Say("* LISTRIGHTS ");
            session.Output.SayFolder(folder.Name, session.IsUtf8);
            session.Output.Say(" ");
            session.Output.SayAString(identifier);
            session.Output.Say(isOwner ? $" {all}\r\n" : $" \"\" {string.Join(' ', all.ToCharArray())}\r\n");
            session.Ok("LISTRIGHTS completed");
        });
    }
}
