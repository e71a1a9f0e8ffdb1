namespace MailCluster.Shared.Imap.Commands;

/// <summary>NAMESPACE (RFC 9051 §6.3.10). Only the personal namespace exists.</summary>
internal static class Namespace
{
    public static readonly ImapCommandSpec Spec = new("NAMESPACE", ImapStates.LoggedIn, ImapUpdates.None, Execute);

    private static void Execute(ImapSession session, ref ImapArguments arguments)
    {
        session.Output.Say("* NAMESPACE ((\"\" \"/\")) NIL NIL\r\n");
        session.Ok("NAMESPACE completed");
    }
}
