namespace MailCluster.Shared.Smtp.Commands;

/// <summary>
/// The VRFY command (RFC 5321 §4.1.1.6). It replies 252, so it never reveals which users exist (§3.5.3, §7.3).
/// </summary>
internal static class Vrfy
{
    public static readonly SmtpCommandSpec Spec = SmtpCommandSpec.For<ReadOnlySpan<byte>>(
        "VRFY", SmtpStates.Any, SmtpCommandTraits.None, FreeText.ParseRequired, Execute);

    private static void Execute(SmtpContext context, ReadOnlySpan<byte> text) => context.Reply(SmtpReplies.NotVerified);
}
