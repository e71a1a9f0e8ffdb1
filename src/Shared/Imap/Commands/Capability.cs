namespace MailCluster.Shared.Imap.Commands;

/// <summary>CAPABILITY (RFC 9051 §6.1.1).</summary>
internal static class Capability
{
    public static readonly ImapCommandSpec Spec = new("CAPABILITY", ImapStates.Any, ImapUpdates.None, Execute);

    private static void Execute(ImapSession session, ref ImapArguments arguments)
    {
        session.Output.Say($"* CAPABILITY {ImapCapabilities.Of(session)}\r\n");
        session.Ok("CAPABILITY completed");
    }
}
