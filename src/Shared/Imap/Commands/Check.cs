namespace MailCluster.Shared.Imap.Commands;

/// <summary>CHECK. RFC 3501 §6.4.1: everything is on disk when it is answered, so it is NOOP.</summary>
internal static class Check
{
    public static readonly ImapCommandSpec Spec =
        new("CHECK", ImapStates.Selected, ImapNews.All, Execute) { Polls = true };

    private static void Execute(ImapSession session, ref ImapArguments arguments) => session.Ok("CHECK completed");
}
