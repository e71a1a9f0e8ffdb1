namespace MailCluster.Shared.Imap.Commands;

/// <summary>UNSELECT (RFC 9051 §6.4.2) is like CLOSE but does not expunge.</summary>
internal static class Unselect
{
    public static readonly ImapCommandSpec Spec = new("UNSELECT", ImapStates.Selected, ImapUpdates.None, Execute);

    private static void Execute(ImapSession session, ref ImapArguments arguments)
    {
        session.Leave();
        session.Ok("UNSELECT completed");
    }
}
