namespace MailCluster.Shared.Imap.Commands;

/// <summary>
/// LSUB (RFC 3501 §6.3.9) lists subscribed names. With a trailing "%", their parents are listed as \Noselect.
/// </summary>
internal static class Lsub
{
    public static readonly ImapCommandSpec Spec = new("LSUB", ImapStates.LoggedIn, ImapUpdates.All, Execute);

    private static void Execute(ImapSession session, ref ImapArguments arguments)
    {
        if (!List.TryTakePatterns(session, ref arguments, out var patterns) || !arguments.IsAtEnd)
        {
            session.Bad("LSUB takes a reference and a pattern");
            return;
        }

        var isOneLevel = patterns[0].EndsWith('%');
        session.Ask(List.Question(patterns, withCounts: false), folders =>
        {
            foreach (var folder in new ListedFolders(folders, withSubscriptions: true).Matching(patterns))
            {
                if (folder.IsSubscribed || (isOneLevel && folder.HasSubscribedBelow))
                {
                    session.Output.Say(folder.IsSubscribed ? "* LSUB () \"/\" " : "* LSUB (\\Noselect) \"/\" ");
                    session.Output.SayFolder(folder.Name, session.IsUtf8);
                    session.Output.Say("\r\n");
                }
            }

            session.Ok("LSUB completed");
        });
    }
}
