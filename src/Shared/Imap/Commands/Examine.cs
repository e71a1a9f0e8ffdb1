namespace MailCluster.Shared.Imap.Commands;

/// <summary>EXAMINE (RFC 9051 §6.3.3) is a read-only SELECT.</summary>
internal static class Examine
{
    public static readonly ImapCommandSpec Spec = new("EXAMINE", ImapStates.LoggedIn, ImapUpdates.None, Execute);

    private static void Execute(ImapSession session, ref ImapArguments arguments) =>
        Select.Open(session, ref arguments, isReadOnly: true);
}
