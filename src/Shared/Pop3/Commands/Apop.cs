namespace MailCluster.Shared.Pop3.Commands;

/// <summary>
/// The APOP command (RFC 1939 §7). It is optional and not supported (STANXPOP3-V0012), because the server would have to
/// store plaintext passwords. It is in the command table only so that the client gets a specific error.
/// </summary>
internal static class Apop
{
    public static readonly Pop3CommandSpec Spec = new(
        "APOP", Pop3States.Authorization, Pop3CommandTraits.None, Execute);

    private static void Execute(Pop3Session session, Pop3Arguments arguments, List<Pop3Effect> effects) =>
        session.Refuse(Pop3Replies.NoApop, effects);
}
