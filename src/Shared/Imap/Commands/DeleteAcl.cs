using MailCluster.Shared.Sharing;

namespace MailCluster.Shared.Imap.Commands;

/// <summary>DELETEACL. RFC 4314 §3.2: "DELETEACL" SP mailbox SP identifier.</summary>
internal static class DeleteAcl
{
    public static readonly ImapCommandSpec Spec = new("DELETEACL", ImapStates.LoggedIn, ImapUpdates.All, Execute);

    private static void Execute(ImapSession session, ref ImapArguments arguments)
    {
        if (SetAcl.TryTakeEntry(session, ref arguments, out var name, out var identifier) && arguments.IsAtEnd)
        {
            SetAcl.Change(session, name, identifier, RightsChange.To(AccessRights.None));
        }
        else
        {
            session.Bad("DELETEACL expects a mailbox name and an identifier");
        }
    }
}
