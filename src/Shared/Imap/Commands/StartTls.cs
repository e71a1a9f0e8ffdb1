namespace MailCluster.Shared.Imap.Commands;

/// <summary>STARTTLS (RFC 9051 §6.2.1). Input that was pipelined before the handshake is discarded.</summary>
internal static class StartTls
{
    public static readonly ImapCommandSpec Spec =
        new("STARTTLS", ImapStates.NotAuthenticated, ImapUpdates.None, Execute);

    private static void Execute(ImapSession session, ref ImapArguments arguments)
    {
        if (!session.Options.OffersStartTls || session.IsTlsActive)
        {
            session.Bad("TLS is not available or is already active");
            return;
        }

        session.OkAtOnce("Begin TLS now");
        session.Ask(new ImapEffect.StartTls(), started => session.SecureBy(started.Binding));
    }
}
