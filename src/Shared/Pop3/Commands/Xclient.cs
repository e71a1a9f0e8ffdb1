using MailCluster.Shared.Wire;

namespace MailCluster.Shared.Pop3.Commands;

/// <summary>
/// Dovecot's XCLIENT, by which a trusted proxy names its client's address, once and before the login. The greeting
/// announces it with "[XCLIENT]". For other clients it is an unknown command (RFC 1939 §3).
/// xclient = "XCLIENT" SP <see cref="XclientFields"/>
/// </summary>
internal static class Xclient
{
    public static readonly Pop3CommandSpec Spec = new(
        XclientFields.Verb, Pop3States.Authorization | Pop3States.Transaction, Pop3CommandTraits.None, Execute);

    private static void Execute(Pop3Session session, Pop3Arguments arguments, List<Pop3Effect> effects)
    {
        if (!session.MayForward)
        {
            session.Refuse(Pop3Replies.UnknownCommand, effects);
            return;
        }

        if (session.IsAuthenticated)
        {
            session.Refuse(Pop3Replies.WrongState, effects);
            return;
        }

        if (!XclientFields.TryParse(arguments.Verbatim, out var address))
        {
            session.Refuse(Pop3Replies.Syntax, effects);
            return;
        }

        session.ForwardedAddress = address;
        session.MayForward = false;
        effects.Add(Pop3Replies.AddressNoted);
    }
}
