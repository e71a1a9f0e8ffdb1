using System.Text;
using System.Text.Unicode;
using MailKit;
using MailKit.Net.Smtp;
using MimeKit;

namespace MailCluster.Frontend.Commands.Sendmail;

/// <summary>
/// The SMTP client of sendmail. MailKit refuses an address that mixes scripts, has symbols or is not normalized
/// (draft-ietf-mailmaint-smtputf8-syntax). RFC 6531 §3.3 allows those, so their transfers use custom commands.
/// </summary>
internal sealed class LocalClient : SmtpClient
{
    /// <summary>RFC 5321 §4.5.3.1.6, without the line end.</summary>
    private const int LineLengthMax = 998;

    public async Task TransferAsync(FormatOptions format, SmtpSendRequest request, CancellationToken cancel)
    {
        try
        {
            _ = await SendAsync(format, request, cancel);
        }
        catch (SmtpUtf8AddressException)
        {
            // MailKit has sent nothing yet.
            await TransferByCommandsAsync(request, TextOf(format, request.Message), cancel);
        }
    }

    /// <summary>A command is text, so a part that is not in UTF-8 gets a transfer encoding.</summary>
    private static string TextOf(FormatOptions format, MimeMessage message)
    {
        var forTransfer = format.Clone();
        forTransfer.NewLineFormat = NewLineFormat.Dos;
        forTransfer.EnsureNewLine = true;
        forTransfer.HiddenHeaders.UnionWith([HeaderId.Bcc, HeaderId.ResentBcc, HeaderId.ContentLength]);
        foreach (var constraint in (EncodingConstraint[])[EncodingConstraint.EightBit, EncodingConstraint.SevenBit])
        {
            using var content = new MemoryStream();
            message.Prepare(constraint, LineLengthMax);
            message.WriteTo(forTransfer, content);
            var bytes = content.GetBuffer().AsSpan(0, (int)content.Length);
            if (Utf8.IsValid(bytes))
            {
                return Encoding.UTF8.GetString(bytes);
            }
        }

        throw new FormatException("A header field is not in UTF-8.");
    }

    private static void Require(SmtpStatusCode expected, SmtpResponse response)
    {
        if (response.StatusCode == SmtpStatusCode.AuthenticationRequired)
        {
            throw new ServiceNotAuthenticatedException(response.ResponseText);
        }

        if (response.StatusCode != expected)
        {
            throw new SmtpCommandException(
                SmtpErrorCode.UnexpectedStatusCode, response.StatusCode, response.ResponseText);
        }
    }

    private async Task TransferByCommandsAsync(SmtpSendRequest request, string text, CancellationToken cancel)
    {
        try
        {
            var mail = $"MAIL FROM:<{request.Sender!.Address}> SMTPUTF8 BODY=8BITMIME";
            Require(SmtpStatusCode.Ok, await SendCommandAsync(mail, cancel));
            await SendRecipientsAsync(request, cancel);
            Require(SmtpStatusCode.StartMailInput, await SendCommandAsync("DATA", cancel));

            // The text begins with a header field, so each leading dot follows a line end (RFC 5321 §4.5.2).
            var stuffed = text.Replace("\n.", "\n..", StringComparison.Ordinal);
            Require(SmtpStatusCode.Ok, await SendCommandAsync($"{stuffed}.", cancel));
        }
        catch (Exception fault) when (fault is SmtpCommandException or ServiceNotAuthenticatedException)
        {
            // The next transfer connects again, and so starts without an open transaction.
            await DisconnectAsync(quit: true, cancel);
            throw;
        }
    }

    private async Task SendRecipientsAsync(SmtpSendRequest request, CancellationToken cancel)
    {
        var isAnyAccepted = false;
        foreach (var recipient in request.Recipients!)
        {
            var response = await SendCommandAsync($"RCPT TO:<{recipient.Address}>", cancel);
            if (response.StatusCode is SmtpStatusCode.Ok or SmtpStatusCode.UserNotLocalWillForward)
            {
                isAnyAccepted = true;
            }
            else if (response.StatusCode == SmtpStatusCode.AuthenticationRequired)
            {
                throw new ServiceNotAuthenticatedException(response.ResponseText);
            }
            else
            {
                request.OnRecipientNotAccepted(recipient, response);
            }
        }

        if (!isAnyAccepted)
        {
            request.OnNoRecipientsAccepted();
        }
    }
}
