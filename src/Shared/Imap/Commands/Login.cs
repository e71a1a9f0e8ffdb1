namespace MailCluster.Shared.Imap.Commands;

/// <summary>LOGIN. RFC 9051 §6.2.3. "LOGIN" SP userid SP password, both astring.</summary>
internal static class Login
{
    public static readonly ImapCommandSpec Spec = new("LOGIN", ImapStates.NotAuthenticated, ImapUpdates.None, Execute);

    private static void Execute(ImapSession session, ref ImapArguments arguments)
    {
        if (!session.Options.AllowsPassword(session.IsTlsActive))
        {
            session.No("PRIVACYREQUIRED", "TLS is required; use STARTTLS first");
        }
        else if (!arguments.TryTakeText(out var user) || !arguments.TryTakeSpace()
            || !arguments.TryTakeText(out var password) || !arguments.IsAtEnd)
        {
            session.Bad("LOGIN takes a user and a password");
        }
        else
        {
            session.Login.AskPassword(session, user, password);
        }
    }
}
