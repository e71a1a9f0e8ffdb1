namespace MailCluster.Shared.Smtp.Commands;

/// <summary>RFC 5321 §4.1.1.1. helo = "HELO" SP Domain CRLF. No ESMTP extensions are enabled after HELO.</summary>
internal static class Helo
{
    public static readonly SmtpCommandSpec Spec = SmtpCommandSpec.For<ReadOnlySpan<byte>>(
        "HELO", SmtpStates.Any, SmtpCommandTraits.None, Ehlo.Parse, Execute);

    private static void Execute(SmtpContext context, ReadOnlySpan<byte> name)
    {
        // After XCLIENT, Roundcube sends HELO and goes on to use the extensions of its first EHLO.
        context.Greet(name, isExtended: context is { HasForwarded: true, IsExtended: true });
        context.Reply(context.Options.Announcements.Helo);
    }
}
