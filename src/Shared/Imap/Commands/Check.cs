namespace MailCluster.Shared.Imap.Commands;

/// <summary>CHECK (RFC 3501 §6.4.1) acts like NOOP, because every change is on disk before its reply.</summary>
internal static class Check
{
    public static readonly ImapCommandSpec Spec =
        new("CHECK", ImapStates.Selected, ImapUpdates.All, Execute) { Polls = true };

    private static void Execute(ImapSession session, ref ImapArguments arguments) => session.Ok("CHECK completed");
}
