namespace MailCluster.Shared.Imap.Commands;

/// <summary>
/// MOVE (RFC 9051 §6.4.8). Within one user's folders, each message moves in one commit, so it is always in exactly one
/// of them. Between users, it is copied first and then removed.
/// </summary>
internal static class Move
{
    public static readonly ImapCommandSpec Spec =
        new("MOVE", ImapStates.Selected, ImapUpdates.All, Execute, ExecuteByUid);

    private static void Execute(ImapSession session, ref ImapArguments arguments) =>
        Copy.Put(session, ref arguments, isUid: false, isMove: true);

    private static void ExecuteByUid(ImapSession session, ref ImapArguments arguments) =>
        Copy.Put(session, ref arguments, isUid: true, isMove: true);
}
