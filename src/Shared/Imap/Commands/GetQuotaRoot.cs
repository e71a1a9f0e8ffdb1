using MailCluster.Shared.Sharing;

namespace MailCluster.Shared.Imap.Commands;

/// <summary>GETQUOTAROOT (RFC 2087 §4.3). All folders of an owner share one quota root.</summary>
internal static class GetQuotaRoot
{
    public static readonly ImapCommandSpec Spec = new("GETQUOTAROOT", ImapStates.LoggedIn, ImapUpdates.None, Execute);

    private static void Execute(ImapSession session, ref ImapArguments arguments)
    {
        if (!arguments.TryTakeFolder(session.IsUtf8, out var name) || !arguments.IsAtEnd)
        {
            session.Bad("GETQUOTAROOT expects a mailbox name");
            return;
        }

        Folders.Find(session, name, AccessRights.Lookup, folder =>
        {
            session.Output.Say("* QUOTAROOT ");
            session.Output.SayFolder(folder.Name, session.IsUtf8);
            if (!AccessRules.ShowsQuota(folder.Rights))
            {
                session.Output.Say("\r\n");
                session.Ok("GETQUOTAROOT completed");
                return;
            }

            var root = folder.Access?.Root ?? "";
            session.Output.Say(" ");
            session.Output.SayFolder(root, session.IsUtf8);
            session.Output.Say("\r\n");
            GetQuota.Show(session, root, "GETQUOTAROOT completed");
        });
    }
}
