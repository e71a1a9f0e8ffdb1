using MailCluster.Shared.Sasl;

namespace MailCluster.Shared.Pop3.Commands;

/// <summary>
/// The UTF8 command (RFC 6856 §2.1), valid only before login. After it, RETR and TOP send UTF-8 headers (RFC 6532)
/// unchanged. The capability's USER argument means that names and passwords may be UTF-8 even without it (§2.2).
/// </summary>
internal static class Utf8
{
    public static readonly Pop3CommandSpec Spec = new(
        "UTF8", Pop3States.Authorization, Pop3CommandTraits.NoArguments, Execute,
        (options, channel) => options.AllowsPassword(channel != SaslChannel.Clear) ? "UTF8 USER" : "UTF8");

    private static void Execute(Pop3Session session, Pop3Arguments arguments, List<Pop3Effect> effects)
    {
        session.IsUtf8 = true;
        effects.Add(Pop3Replies.Utf8Enabled);
    }
}
