using MailCluster.Shared.Mime;
using MailCluster.Shared.Smtp;
using MimeKit;

namespace MailCluster.Actors.Outbound.Reports;

/// <summary>Builds the third part of a DSN, which holds the original message or its header (RFC 6522 §3).</summary>
public static class ReturnedMessage
{
    /// <summary>
    /// The largest message that is returned in full. It covers a text message but not large attachments. RFC 3461 §6.2
    /// leaves the limit to the implementation.
    /// </summary>
    public const int OctetsMax = 256 * 1024;

    /// <param name="hasFailed">True for a bounce. Other DSNs return only the header (RFC 3461 §4.3).</param>
    /// <param name="isClean">True if the return path is known to be 8-bit clean.</param>
    internal static MimeEntity Part(ReportedMessage message, bool hasFailed, bool isClean)
    {
        var octets = message.Octets.Span;
        var scanner = new HeaderScanner([]);
        scanner.Add(octets);
        var isInternational = message.IsSmtpUtf8 && scanner.HasNonAscii;

        // A message sent with REQUIRETLS is never returned in full (RFC 8689 §5).
        var isWhole = hasFailed && message is { IsWhole: true, Return: ReturnedPart.Full, RequiresTls: false }
            && octets.Length <= OctetsMax && WrittenMessage.IsText(octets);
        if (isWhole)
        {
            // Only message/global may have a transfer encoding (RFC 2046 §5.2.1, RFC 6532 §3.7).
            return isInternational
                ? WrittenMessage.Part("message", "global", octets.ToArray(), isClean)
                : WrittenMessage.Part("message", "rfc822", octets.ToArray(), isClean: true);
        }

        var header = Lines(octets[..(int)Math.Min(scanner.HeaderOctets, OctetsMax)]);
        return isInternational
            ? WrittenMessage.Part("message", "global-headers", header, isClean)
            : WrittenMessage.Part("text", "rfc822-headers", header, isClean);
    }

    /// <summary>Returns the header's complete lines, without the final empty line.</summary>
    private static byte[] Lines(ReadOnlySpan<byte> header) =>
        [.. header[..(header.LastIndexOf((byte)'\n') + 1)].TrimEnd("\r\n"u8), .. "\r\n"u8];
}
