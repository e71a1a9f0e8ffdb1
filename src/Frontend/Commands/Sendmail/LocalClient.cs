using MailKit.Net.Smtp;
using MimeKit;
using MimeKit.Utils;

namespace MailCluster.Frontend.Commands.Sendmail;

/// <summary>
/// The SMTP client of sendmail. MailKit refuses an address that mixes scripts, has symbols or is not normalized
/// (draft-ietf-mailmaint-smtputf8-syntax), although RFC 6531 §3.3 allows it. The check has no switch, so such an
/// address is replaced by a placeholder until the check is over.
/// </summary>
internal sealed class LocalClient : SmtpClient
{
    private readonly List<(MailboxAddress Mailbox, string Address)> _replaced = [];

    public async Task TransferAsync(FormatOptions format, SmtpSendRequest request, CancellationToken cancel)
    {
        _replaced.Clear();
        foreach (var mailbox in request.Recipients!.Prepend(request.Sender!).Where(IsRefused))
        {
            _replaced.Add((mailbox, mailbox.Address));
            mailbox.Address = FormattableString.Invariant($"ä{_replaced.Count}@placeholder.invalid");
        }

        _ = await SendAsync(format, request, cancel);
    }

    /// <summary>MailKit calls this after its check of the addresses, and before the first command.</summary>
    protected override void Prepare(
        FormatOptions options, MimeMessage message, EncodingConstraint constraint, int maxLineLength)
    {
        foreach (var (mailbox, address) in _replaced)
        {
            mailbox.Address = address;
        }

        base.Prepare(options, message, constraint, maxLineLength);
    }

    private static bool IsRefused(MailboxAddress mailbox) =>
        mailbox.IsInternational && !SmtpUtf8AddressValidator.TryValidate(mailbox, out _);
}
