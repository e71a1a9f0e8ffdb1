namespace MailCluster.Shared.Pop3.Commands;

/// <summary>
/// The CAPA command (RFC 2449 §5), valid before and after login. It is treated as unknown if the listener does not
/// accept commands of 255 bytes, which §4 requires (STANXPOP3-E0007).
/// </summary>
internal static class Capa
{
    public static readonly Pop3CommandSpec Spec = new(
        "CAPA", Pop3States.Authorization | Pop3States.Transaction, Pop3CommandTraits.NoArguments, Execute);

    private static void Execute(Pop3Session session, Pop3Arguments arguments, List<Pop3Effect> effects)
    {
        if (session.Options.MaxCommandSize < Pop3SessionOptions.MaxCommandSizeForCapa)
        {
            session.Refuse(Pop3Replies.UnknownCommand, effects);
            return;
        }

        effects.Add(session.Options.Announcements.Capabilities(
            session.Channel, session.IsAuthenticated, session.ShortestRetention,
            session.IsAuthenticated ? null : session.Doors));
    }
}
