namespace MailCluster.Shared.Imap.Commands;

/// <summary>UNSUBSCRIBE. RFC 9051 §6.3.8.</summary>
internal static class Unsubscribe
{
    public static readonly ImapCommandSpec Spec = new("UNSUBSCRIBE", ImapStates.LoggedIn, ImapUpdates.None, Execute);

    private static void Execute(ImapSession session, ref ImapArguments arguments) =>
        Subscribe.Change(session, ref arguments, isSubscribed: false);
}
