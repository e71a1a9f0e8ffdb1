using System.Text;
using MailKit.Net.Smtp;
using MimeKit;

namespace MailCluster.Frontend.Commands.Sendmail;

/// <summary>The envelope of one transfer. A refused recipient is recorded, and does not stop the others.</summary>
internal sealed class LocalEnvelope(string sender, string[] recipients)
{
    private readonly Dictionary<string, string> _refusals = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>The address that RCPT has for each recipient.</summary>
    private readonly Dictionary<string, string> _sentAs = [];

    /// <summary>Only a 5yz reply is permanent.</summary>
    public static string TextOf(SmtpStatusCode code, string text) =>
        $"{((int)code >= 400 ? (int)code : 451)} {text.ReplaceLineEndings(" ")}";

    public SmtpSendRequest RequestFor(MimeMessage message)
    {
        List<MailboxAddress> mailboxes = [];
        foreach (var recipient in recipients)
        {
            var mailbox = MailboxOf(recipient);
            _sentAs[recipient] = mailbox.Address;
            mailboxes.Add(mailbox);
        }

        var distinct = mailboxes.DistinctBy(static one => one.Address, _refusals.Comparer);
        return new Request(message, MailboxOf(sender), [.. distinct], _refusals);
    }

    /// <summary>Returns null if the recipient was not refused by itself.</summary>
    public string? RefusalOf(string recipient) =>
        _sentAs.TryGetValue(recipient, out var address) ? _refusals.GetValueOrDefault(address) : null;

    private static MailboxAddress MailboxOf(string address) => new("", EnvelopeFormOf(new("", address)));

    /// <summary>MailKit refuses A-labels beside a UTF-8 local part, and some domains in U-labels.</summary>
    private static string EnvelopeFormOf(MailboxAddress mailbox) =>
        mailbox.GetAddress(idnEncode: Ascii.IsValid(mailbox.LocalPart));

    private sealed class Request(
        MimeMessage message, MailboxAddress sender, List<MailboxAddress> recipients,
        Dictionary<string, string> refusals) : SmtpSendRequest(message, sender, recipients)
    {
        public override void OnRecipientNotAccepted(MailboxAddress recipient, SmtpResponse response) =>
            refusals[recipient.Address] = TextOf(response.StatusCode, response.ResponseText);

        public override void OnNoRecipientsAccepted() => throw new SmtpCommandException(
            SmtpErrorCode.MessageNotAccepted, SmtpStatusCode.ErrorInProcessing, "No recipient was accepted.");
    }
}
