namespace MailCluster.Shared.Imap.Commands;

/// <summary>IDLE (RFC 2177 §3) reports changes as they happen, until the client sends DONE.</summary>
internal static class Idle
{
    public static readonly ImapCommandSpec Spec =
        new("IDLE", ImapStates.LoggedIn, ImapUpdates.All, Execute) { Polls = true };

    /// <summary>Ends IDLE. Any line other than DONE also ends it, but gets BAD.</summary>
    public static void End(ImapSession session, ReadOnlySpan<byte> line)
    {
        session.Emit(new ImapEffect.Watch(IsOn: false));
        session.Enter(session.Selection is null ? ImapStates.Authenticated : ImapStates.Selected);
        if (System.Text.Ascii.EqualsIgnoreCase(line.Trim(" "u8), "DONE"u8))
        {
            session.Ok("IDLE completed");
        }
        else
        {
            session.Bad("Expected DONE to end IDLE");
        }
    }

    /// <summary>Reports changes to an idling client. Does nothing if IDLE has already ended.</summary>
    public static void Wake(ImapSession session, bool isKeepAlive)
    {
        if (session is not { State: ImapStates.Idle, Expects: ImapExpects.Line })
        {
            return;
        }

        if (isKeepAlive)
        {
            session.Output.Say("* OK Still here\r\n");
        }

        SendUpdates(session);
    }

    /// <summary>
    /// Reports the folder's changes. If the read fails, the open folder wakes the session again later.
    /// </summary>
    private static void SendUpdates(ImapSession session)
    {
        if (session.Selection is not null)
        {
            session.Ask(
                new ImapEffect.Refresh(default), opened => session.ReportUpdates(opened, ImapUpdates.All),
                static () => { });
        }
    }

    private static void Execute(ImapSession session, ref ImapArguments arguments)
    {
        if (!arguments.IsAtEnd)
        {
            session.Bad("IDLE takes no arguments");
            return;
        }

        session.Output.Say("+ Waiting for changes\r\n");
        session.Emit(new ImapEffect.Watch(IsOn: true));
        session.Enter(ImapStates.Idle);
        SendUpdates(session);
    }
}
