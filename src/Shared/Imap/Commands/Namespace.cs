using MailCluster.Shared.Sharing;

namespace MailCluster.Shared.Imap.Commands;

/// <summary>
/// NAMESPACE (RFC 9051 §6.3.10) names the personal namespace and that of other users. A session that has opened
/// somebody else's mailbox at login has only the first.
/// </summary>
internal static class Namespace
{
    public static readonly ImapCommandSpec Spec = new("NAMESPACE", ImapStates.LoggedIn, ImapUpdates.None, Execute);

    private static void Execute(ImapSession session, ref ImapArguments arguments)
    {
        if (session.Namespace is { } known)
        {
            Reply(session, known);
        }
        else
        {
            session.Ask(new ImapEffect.ListFolders(), folders => Reply(session, folders.Namespace));
        }
    }

    private static void Reply(ImapSession session, SharedNamespace? others)
    {
        session.Output.Say(
            $"* NAMESPACE ((\"\" \"/\")) {(others is null ? "NIL" : $"((\"{others.Prefix}/\" \"/\"))")} NIL\r\n");
        session.Ok("NAMESPACE completed");
    }
}
