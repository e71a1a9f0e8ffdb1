namespace MailCluster.Shared.Imap.Commands;

/// <summary>CLOSE (RFC 9051 §6.4.1) silently expunges \Deleted messages and deselects the mailbox.</summary>
internal static class Close
{
    public static readonly ImapCommandSpec Spec = new("CLOSE", ImapStates.Selected, ImapUpdates.None, Execute);

    private static void Execute(ImapSession session, ref ImapArguments arguments)
    {
        if (session.Selection!.IsReadOnly)
        {
            Leave(session);
        }
        else
        {
            // Without the right to expunge, CLOSE only deselects (RFC 4314 §4).
            Expunge.Remove(session, null, () => Leave(session), isOptional: true);
        }
    }

    private static void Leave(ImapSession session)
    {
        session.Leave();
        session.Ok("CLOSE completed");
    }
}
