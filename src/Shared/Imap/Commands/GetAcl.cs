using MailCluster.Shared.Sharing;

namespace MailCluster.Shared.Imap.Commands;

/// <summary>GETACL. RFC 4314 §3.3: "GETACL" SP mailbox.</summary>
internal static class GetAcl
{
    public static readonly ImapCommandSpec Spec = new("GETACL", ImapStates.LoggedIn, ImapUpdates.All, Execute);

    private static void Execute(ImapSession session, ref ImapArguments arguments)
    {
        if (!arguments.TryTakeFolder(session.IsUtf8, out var name) || !arguments.IsAtEnd)
        {
            session.Bad("GETACL expects a mailbox name");
            return;
        }

        Folders.Find(session, name, AccessRights.Administer, folder => session.Ask(
            new ImapEffect.ReadAcl(folder),
            grants =>
            {
                session.Output.Say("* ACL ");
                session.Output.SayFolder(folder.Name, session.IsUtf8);
                foreach (var grant in grants)
                {
                    session.Output.Say(" ");
                    session.Output.SayAString(grant.Identifier);
                    session.Output.Say($" {RightsText.FormatForImap(grant.Rights)}");
                }

                session.Output.Say("\r\n");
                session.Ok("GETACL completed");
            }));
    }
}
