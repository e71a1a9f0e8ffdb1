namespace MailCluster.Shared.Imap.Commands;

/// <summary>ENABLE (RFC 9051 §6.3.1). Unknown capabilities are ignored.</summary>
internal static class Enable
{
    public static readonly ImapCommandSpec Spec = new("ENABLE", ImapStates.LoggedIn, ImapUpdates.None, Execute);

    private static void Execute(ImapSession session, ref ImapArguments arguments)
    {
        var enabled = new List<string>();
        do
        {
            if (!arguments.TryTakeAtom(out var name))
            {
                session.Bad("ENABLE expects capability names");
                return;
            }

            switch (name.ToUpperInvariant())
            {
                case "CONDSTORE":
                    Resync.UseModSeqs(session);
                    enabled.Add("CONDSTORE");
                    break;
                case "QRESYNC":
                    Resync.UseModSeqs(session);
                    session.IsQresync = true;
                    enabled.Add("QRESYNC");
                    break;
                case "IMAP4REV2":
                    (session.IsRevision2, session.IsUtf8) = (true, true);
                    enabled.Add("IMAP4rev2");
                    break;
                case "UTF8=ACCEPT":
                    session.IsUtf8 = true;
                    enabled.Add("UTF8=ACCEPT");
                    break;
            }
        }
        while (arguments.TryTakeSpace() && !arguments.IsAtEnd);
        session.Output.Say($"* ENABLED{string.Concat(enabled.Distinct().Select(static name => " " + name))}\r\n");
        session.Ok("ENABLE completed");
    }
}
