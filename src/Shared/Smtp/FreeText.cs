namespace MailCluster.Shared.Smtp;

/// <summary>
/// Parses a String argument (RFC 5321 §4.1.2) whose content is ignored. Only control characters are rejected.
/// </summary>
internal static class FreeText
{
    public static SmtpEffect.Reply? Parse(SmtpContext context, ReadOnlySpan<byte> text, out ReadOnlySpan<byte> content)
    {
        content = text;
        return text.IndexOfAnyInRange((byte)0, (byte)0x1F) >= 0 ? SmtpReplies.BadArguments : null;
    }

    public static SmtpEffect.Reply? ParseRequired(
        SmtpContext context, ReadOnlySpan<byte> text, out ReadOnlySpan<byte> content) =>
        text.IsEmpty ? Parse(context, "\0"u8, out content) : Parse(context, text, out content);
}
