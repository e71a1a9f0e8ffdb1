using MailCluster.Shared.Sharing;

namespace MailCluster.Shared.Imap.Commands;

/// <summary>GETQUOTA (RFC 2087 §4.2). STORAGE is measured in units of 1024 bytes.</summary>
internal static class GetQuota
{
    public static readonly ImapCommandSpec Spec = new("GETQUOTA", ImapStates.LoggedIn, ImapUpdates.None, Execute);

    public static void Show(ImapSession session, string root, string text) =>
        session.Ask(new ImapEffect.ShowQuota { Root = root }, shown =>
        {
            session.Output.Say("* QUOTA ");
            session.Output.SayFolder(root, session.IsUtf8);
            session.Output.Say(shown.Limit is { } limit
                ? $" (STORAGE {(shown.Octets + 1023) / 1024} {limit / 1024})\r\n" : " ()\r\n");
            session.Ok(text);
        });

    private static void Execute(ImapSession session, ref ImapArguments arguments)
    {
        if (!arguments.TryTakeFolder(session.IsUtf8, out var root) && !arguments.IsAtEnd)
        {
            session.Bad("GETQUOTA takes a quota root");
        }
        else if (root is null or [_, ..] && session.Namespace?.Contains(root ?? "") != true)
        {
            session.No(AccessDenial.NoQuotaRoot);
        }
        else
        {
            Show(session, root!, "GETQUOTA completed");
        }
    }
}
