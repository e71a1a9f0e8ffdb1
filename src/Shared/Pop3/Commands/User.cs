using MailCluster.Shared.Sasl;

namespace MailCluster.Shared.Pop3.Commands;

/// <summary>
/// The USER command (RFC 1939 §7). The reply is always +OK if plaintext login is allowed (STANXPOP3-V0008, V0009) and
/// always -ERR otherwise (V0010). The user is not looked up before PASS, so the reply does not reveal who exists.
/// </summary>
internal static class User
{
    public static readonly Pop3CommandSpec Spec = new(
        "USER", Pop3States.Authorization, Pop3CommandTraits.SendsPassword, Execute,
        (options, channel) => options.AllowsPassword(channel != SaslChannel.Clear) ? "USER" : null);

    private static void Execute(Pop3Session session, Pop3Arguments arguments, List<Pop3Effect> effects)
    {
        session.Login.User = null;
        if (!arguments.TryTakeWord(out var name) || !arguments.IsEmpty || !SaslText.TryDecode(name, out var user))
        {
            session.Refuse(Pop3Replies.Syntax, effects);
            return;
        }

        session.Login.User = user;
        effects.Add(Pop3Replies.UserAccepted);
    }
}
