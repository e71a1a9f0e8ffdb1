namespace MailCluster.Shared.Imap.Commands;

/// <summary>LOGOUT (RFC 9051 §6.1.3) sends BYE and then OK.</summary>
internal static class Logout
{
    public static readonly ImapCommandSpec Spec = new("LOGOUT", ImapStates.Any, ImapUpdates.None, Execute);

    private static void Execute(ImapSession session, ref ImapArguments arguments)
    {
        session.Output.Say("* BYE Logging out\r\n");
        session.OkAtOnce("LOGOUT completed");
        session.Close(ConnectionEndReason.Quit);
    }
}
