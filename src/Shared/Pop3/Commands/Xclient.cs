using MailCluster.Shared.Wire;

namespace MailCluster.Shared.Pop3.Commands;

/// <summary>
/// Dovecot's XCLIENT, by which a trusted proxy names its client's address, once and before the login. The greeting
/// announces it with "[XCLIENT]". For other clients it is an unknown command.
/// xclient = "XCLIENT" SP <see cref="XclientFields"/>
/// </summary>
internal static class Xclient
{
    /// <summary>The row is not in the table, whose keywords have at most four letters.</summary>
    private static readonly Pop3CommandSpec Spec = new(
        XclientFields.Verb, Pop3States.Authorization, Pop3CommandTraits.None, Execute);

    public static Pop3CommandSpec? Find(Pop3Session session, ReadOnlySpan<byte> keyword) =>
        session.MayForward && XclientFields.IsVerb(keyword) ? Spec : null;

    private static void Execute(Pop3Session session, Pop3Arguments arguments, List<Pop3Effect> effects)
    {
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
