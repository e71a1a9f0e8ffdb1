using MailCluster.Shared.Smtp.Grammar;

namespace MailCluster.Shared.Smtp.Commands;

/// <summary>
/// RFC 5321 §4.1.1.1. ehlo = "EHLO" SP ( Domain / address-literal ) CRLF. Clears an open transaction (§4.1.4).
/// </summary>
internal static class Ehlo
{
    public static readonly SmtpCommandSpec Spec = SmtpCommandSpec.For<ReadOnlySpan<byte>>(
        "EHLO", SmtpStates.Any, SmtpCommandTraits.None, Parse, Execute);

    /// <summary>
    /// Parses the argument of EHLO or HELO. The client's name is checked leniently (RFC 5321 §4.1.4).
    /// </summary>
    public static SmtpEffect.Reply? Parse(SmtpContext context, ReadOnlySpan<byte> text, out ReadOnlySpan<byte> name)
    {
        name = text.Trim((byte)' ');
        return HeloName.IsTaken(name) ? null : SmtpReplies.BadArguments;
    }

    private static void Execute(SmtpContext context, ReadOnlySpan<byte> name)
    {
        context.Greet(name, isExtended: true);
        var announcements = context.Options.Announcements;
        context.Reply(context.MayForward
            ? announcements.EhloWithXclient(context.Options, context.Channel) : announcements.Ehlo(context.Channel));
    }
}
