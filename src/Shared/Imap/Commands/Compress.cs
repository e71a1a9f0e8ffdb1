namespace MailCluster.Shared.Imap.Commands;

/// <summary>COMPRESS DEFLATE (RFC 4978 §3). After the OK, both directions are compressed.</summary>
internal static class Compress
{
    public static readonly ImapCommandSpec Spec = new("COMPRESS", ImapStates.LoggedIn, ImapUpdates.None, Execute);

    private static void Execute(ImapSession session, ref ImapArguments arguments)
    {
        if (!arguments.TryTakeWord("DEFLATE"u8) || !arguments.IsAtEnd)
        {
            session.Bad("COMPRESS supports only DEFLATE");
        }
        else if (session.IsCompressed)
        {
            session.Bad("DEFLATE is already active");
        }
        else
        {
            session.OkAtOnce("DEFLATE active");
            session.Ask(new ImapEffect.Compress(), _ => session.IsCompressed = true);
        }
    }
}
