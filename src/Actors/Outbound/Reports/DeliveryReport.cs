using System.Collections.Immutable;
using System.Text;
using MailCluster.Actors.Translations;
using MailCluster.Shared;
using MailCluster.Shared.Text;
using MailCluster.Shared.Translations;
using MimeKit;

namespace MailCluster.Actors.Outbound.Reports;

/// <summary>
/// Composes a bounce or other DSN. It is a multipart/report (RFC 6522) with a human-readable text, the machine-readable
/// status (RFC 3464), and the original message or its header.
/// </summary>
public static class DeliveryReport
{
    /// <summary>The size limit for all quoted replies together, which keeps a DSN for many recipients small.</summary>
    private const int RepliesOctetsMax = 25_000;

    /// <summary>
    /// The minimum size allowed per reply, so that the longest reply line (RFC 5321 §4.5.3.1.5) is never cut.
    /// </summary>
    private const int ReplyOctetsMin = 510;

    /// <param name="recipients">
    /// The recipients that <see cref="ReportPolicy.Due"/> returns for one attempt; at least one.
    /// </param>
    /// <param name="body">The body id of the DSN, which makes its Message-ID unique.</param>
    public static WrittenMessage Write(
        ReportedMessage message, ImmutableArray<ReportedRecipient> recipients, BodyId body, DateTimeOffset now) =>
        Write(SystemMail.Plain, Language.English, message, recipients, body, now);

    /// <summary>Translates only the subject and the first part, because programs read the others.</summary>
    internal static WrittenMessage Write(
        SystemMail mail, Language language, ReportedMessage message, ImmutableArray<ReportedRecipient> recipients,
        BodyId body, DateTimeOffset now)
    {
        if (recipients.IsDefaultOrEmpty || message.Sender.Length == 0)
        {
            throw new ArgumentException("A DSN needs at least one recipient and a non-empty sender address.");
        }

        recipients = WithinBudget(recipients);
        var header = WrittenMessage.HeaderOf(message.Octets.Span);
        var subject = WrittenMessage.SubjectOf(header);
        var gravest = recipients.Min(x => x.Action);

        // Replies to the From address must reach a person (RFC 3464 §2).
        var from = new MailboxAddress(
            mail.Provider.OwnName ?? language.Text("Mail delivery"), $"postmaster@{message.HostName}");
        var isClean = WrittenMessage.NeedsSmtpUtf8(from, message.Sender);
        var people = mail.TextPart(language, ReportText.Write(language, message, recipients, subject), isClean);
        var isInternational = message.IsSmtpUtf8 && recipients.Any(HasUtf8);
        var status = DeliveryStatus.Write(message, recipients, isInternational);
        var programs = WrittenMessage.Part(
            "message", isInternational ? "global-delivery-status" : "delivery-status", status, isClean);
        using var report = new MultipartReport("delivery-status")
        {
            people,
            programs,
            ReturnedMessage.Part(message, hasFailed: gravest == ReportedAction.Failed, isClean),
        };
        if (report.OfType<MimePart>().Any(x => x.ContentTransferEncoding == ContentEncoding.EightBit))
        {
            // A multipart with an 8bit part must itself be labelled 8bit (RFC 2045 §6.4).
            report.Headers.Add(HeaderId.ContentTransferEncoding, "8bit");
        }

        return WrittenMessage.Write(
            from, message.Sender, ReportText.Subject(language, gravest, subject), report, header, body, now);
    }

    private static ImmutableArray<ReportedRecipient> WithinBudget(ImmutableArray<ReportedRecipient> recipients)
    {
        var octets = Math.Max(ReplyOctetsMin, RepliesOctetsMax / recipients.Length);
        return ImmutableArray.CreateRange(recipients, recipient => recipient.Reply.Verbatim is { } verbatim
            ? recipient with { Reply = recipient.Reply with { Verbatim = UntrustedText.OneLine(verbatim, octets) } }
            : recipient);
    }

    private static bool HasUtf8(ReportedRecipient recipient) =>
        !Ascii.IsValid(recipient.Address) || !Ascii.IsValid(recipient.OriginalRecipient ?? string.Empty);
}
