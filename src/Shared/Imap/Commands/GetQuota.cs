namespace MailCluster.Shared.Imap.Commands;

/// <summary>GETQUOTA (RFC 2087 §4.2). STORAGE is measured in units of 1024 bytes.</summary>
internal static class GetQuota
{
    public static readonly ImapCommandSpec Spec = new("GETQUOTA", ImapStates.LoggedIn, ImapUpdates.None, Execute);

    public static void Show(ImapSession session, string text) => session.Ask(new ImapEffect.ShowQuota(), shown =>
    {
        session.Output.Say(shown.Limit is { } limit
            ? $"* QUOTA \"\" (STORAGE {(shown.Octets + 1023) / 1024} {limit / 1024})\r\n"
            : "* QUOTA \"\" ()\r\n");
        session.Ok(text);
    });

    private static void Execute(ImapSession session, ref ImapArguments arguments)
    {
        if (!arguments.TryTakeAString(out var root) && !arguments.IsAtEnd)
        {
            session.Bad("GETQUOTA takes a quota root");
        }
        else if (root.Length > 0)
        {
            session.No("NONEXISTENT", "There is no such quota root");
        }
        else
        {
            Show(session, "GETQUOTA completed");
        }
    }
}
