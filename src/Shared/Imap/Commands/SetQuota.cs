namespace MailCluster.Shared.Imap.Commands;

/// <summary>SETQUOTA (RFC 2087 §4.1) is recognized but always denied.</summary>
internal static class SetQuota
{
    public static readonly ImapCommandSpec Spec = new("SETQUOTA", ImapStates.LoggedIn, ImapUpdates.None, Execute);

    private static void Execute(ImapSession session, ref ImapArguments arguments) =>
        session.No("NOPERM", "Quotas are set by the administrator");
}
