namespace MailCluster.Shared.Imap.Commands;

/// <summary>
/// ID (RFC 2971 §3.1). Only the field x-originating-ip is kept, in which webmail names its user's address, as it does
/// for Dovecot.
/// </summary>
internal static class Id
{
    /// <summary>The limit for field-value pairs in RFC 2971 §3.3.</summary>
    private const int PairsMax = 30;

    public static readonly ImapCommandSpec Spec = new("ID", ImapStates.Any, ImapUpdates.None, Execute);

    private static void Execute(ImapSession session, ref ImapArguments arguments)
    {
        if (!arguments.TryTakeWord("NIL"u8) && !TryReadList(session, ref arguments))
        {
            session.Bad("ID takes NIL or a list of strings");
            return;
        }

        session.Output.Say("* ID (\"name\" \"MailCluster\"");
        if (session.Options.Version.Length > 0 && session.IsAuthenticated)
        {
            session.Output.Say($" \"version\" \"{session.Options.Version}\"");
        }

        session.Output.Say(")\r\n");
        session.Ok("ID completed");
    }

    private static bool TryReadList(ImapSession session, ref ImapArguments arguments)
    {
        if (!arguments.TryTake((byte)'('))
        {
            return false;
        }

        var isAddressNext = false;
        for (var i = 0; i <= PairsMax * 2; i++)
        {
            _ = arguments.TryTakeSpace();
            if (arguments.TryTake((byte)')'))
            {
                return true;
            }

            var isText = arguments.TryTakeString(out var text);
            if (!isText && !arguments.TryTakeWord("NIL"u8))
            {
                return false;
            }

            if (isText && isAddressNext && System.Net.IPAddress.TryParse(text, out var address))
            {
                session.ForwardedAddress ??= address;
            }

            isAddressNext = isText && i % 2 == 0 && System.Text.Ascii.EqualsIgnoreCase(text, "x-originating-ip"u8);
        }

        return false;
    }
}
