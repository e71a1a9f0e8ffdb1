using MailCluster.Shared.Mime;
using MailCluster.Shared.Smtp;
using MimeKit;

namespace MailCluster.Actors.Outbound.Reports;

/// <summary>The third part of a report: the message that it is about, or its header (RFC 6522 §3).</summary>
public static class ReturnedMessage
{
    /// <summary>
    /// Largest message returned whole: enough for a letter to be sent again, not for its attachments. RFC 3461 §6.2
    /// leaves the size to us.
    /// </summary>
    public const int OctetsMax = 256 * 1024;

    /// <param name="hasFailed">Only a report of failure brings back more than the header (RFC 3461 §4.3).</param>
    /// <param name="isClean">The way takes octets above 127.</param>
    internal static MimeEntity Part(ReportedMessage message, bool hasFailed, bool isClean)
    {
        var octets = message.Octets.Span;
        var scanner = new HeaderScanner([]);
        scanner.Add(octets);
        var isInternational = message.IsSmtpUtf8 && scanner.HasNonAscii;

        // What had to be sealed on its way there does not come back whole (RFC 8689 §5).
        var isWhole = hasFailed && message is { IsWhole: true, Return: ReturnedPart.Full, RequiresTls: false }
            && octets.Length <= OctetsMax && WrittenMessage.IsText(octets);
        if (isWhole)
        {
            // Only the international form may be encoded (RFC 2046 §5.2.1, RFC 6532 §3.7).
            return isInternational
                ? WrittenMessage.Part("message", "global", octets.ToArray(), isClean)
                : WrittenMessage.Part("message", "rfc822", octets.ToArray(), isClean: true);
        }

        var header = Lines(octets[..(int)Math.Min(scanner.HeaderOctets, OctetsMax)]);
        return isInternational
            ? WrittenMessage.Part("message", "global-headers", header, isClean)
            : WrittenMessage.Part("text", "rfc822-headers", header, isClean);
    }

    /// <summary>Whole lines, without the empty one at the end.</summary>
    private static byte[] Lines(ReadOnlySpan<byte> header) =>
        [.. header[..(header.LastIndexOf((byte)'\n') + 1)].TrimEnd("\r\n"u8), .. "\r\n"u8];
}
