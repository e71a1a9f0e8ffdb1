namespace MailCluster.Shared.Imap.Commands;

/// <summary>NOOP (RFC 9051 §6.1.2) lets a client poll for changes.</summary>
internal static class Noop
{
    public static readonly ImapCommandSpec Spec =
        new("NOOP", ImapStates.Any, ImapUpdates.All, Execute) { Polls = true };

    private static void Execute(ImapSession session, ref ImapArguments arguments) => session.Ok("NOOP completed");
}
