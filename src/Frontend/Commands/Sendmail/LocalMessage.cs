using System.Text;
using MailCluster.Admin.Commands;
using MimeKit;
using MimeKit.Utils;

namespace MailCluster.Frontend.Commands.Sendmail;

/// <summary>A message of a local program, with its envelope.</summary>
/// <param name="Sender">Empty for the null sender.</param>
internal sealed record LocalMessage(string Sender, IReadOnlyList<string> Recipients, byte[] Content)
{
    /// <summary>EX_DATAERR: the message or an address is invalid.</summary>
    public const int InvalidExitCode = 65;

    public const int RecipientsMax = 1000;

    /// <summary>Completes the addresses and the header, and removes Bcc (RFC 6409 §8, RFC 5322 §3.6.3).</summary>
    /// <param name="text">The message with CRLF line ends.</param>
    /// <exception cref="CommandException">An address is invalid, or there is no recipient.</exception>
    public static LocalMessage Of(
        string? sender, IEnumerable<string> recipients, byte[] text, SendmailArguments arguments,
        SendmailSettings settings, DateTimeOffset now)
    {
        var (header, body) = Split(text);
        var user = Environment.UserName is { Length: > 0 } name ? name : "nobody";
        sender = sender is "" or "<>" ? "" : Parse(sender ?? user, settings) is [var one] ? one.Address
            : throw Invalid("The sender must be one address.");
        var isResent =
            header.Any(static field => field.Id is HeaderId.ResentTo or HeaderId.ResentCc or HeaderId.ResentBcc);
        var named = header.Where(field => arguments.ReadsRecipients && (isResent
            ? field.Id is HeaderId.ResentTo or HeaderId.ResentCc or HeaderId.ResentBcc
            : field.Id is HeaderId.To or HeaderId.Cc or HeaderId.Bcc));
        string[] all =
        [
            .. recipients.Concat(named.Select(static field => Encoding.UTF8.GetString(field.RawValue)))
                .SelectMany(list => Resolve(list, settings)).Distinct(),
        ];
        if (all.Length is 0 or > RecipientsMax)
        {
            throw Invalid(all.Length == 0 ? "The message has no recipients."
                : $"The limit is {RecipientsMax} recipients.");
        }

        var author = sender.Length > 0 ? sender : $"MAILER-DAEMON@{settings.Domain}";
        Complete(header, new MailboxAddress(arguments.FullName?.ReplaceLineEndings(" "), author), settings, now);
        var content = new MemoryStream();
        foreach (var field in header)
        {
            content.Write([.. field.RawField, (byte)':']);
            content.Write(Encoding.Latin1.GetBytes(Encoding.Latin1.GetString(field.RawValue).Replace(
                "\r\n", "\n", StringComparison.Ordinal).Replace("\n", "\r\n", StringComparison.Ordinal)));
        }

        content.Write("\r\n"u8);
        content.Write(text.AsSpan(body));
        return new(sender, all, content.ToArray());
    }

    /// <summary>Returns the addresses in a list of recipients, with local names replaced by their aliases.</summary>
    /// <exception cref="CommandException">The list is invalid.</exception>
    public static List<string> Resolve(string list, SendmailSettings settings) =>
    [
        .. Mailboxes(list).SelectMany(mailbox => mailbox.Domain is "" or "localhost"
            && (settings.Aliases.GetValueOrDefault(mailbox.LocalPart)
                ?? settings.Aliases.GetValueOrDefault("*")) is { } to
            ? Parse(to, settings) : [Qualify(mailbox, settings)]).Select(static mailbox => mailbox.Address),
    ];

    public static CommandException Invalid(string text) => new(InvalidExitCode, text);

    private static List<MailboxAddress> Parse(string list, SendmailSettings settings) =>
        [.. Mailboxes(list).Select(mailbox => Qualify(mailbox, settings))];

    private static IEnumerable<MailboxAddress> Mailboxes(string list) => string.IsNullOrWhiteSpace(list) ? []
        : InternetAddressList.TryParse(list, out var parsed)
            && parsed.Mailboxes.All(static one => one.Address.Length > 0 && !one.Address.Any(char.IsControl))
            ? parsed.Mailboxes : throw Invalid($"\"{list.Trim().ReplaceLineEndings(" ")}\" is not a valid address.");

    private static MailboxAddress Qualify(MailboxAddress mailbox, SendmailSettings settings)
    {
        if (mailbox.Domain is "" or "localhost")
        {
            mailbox.Address = $"{mailbox.LocalPart}@{settings.Domain}";
        }

        return mailbox;
    }

    /// <summary>
    /// The header ends at the first line that is not a field, because scripts often send only a body.
    /// </summary>
    private static (List<Header> Header, int Body) Split(byte[] text)
    {
        List<Header> header = [];
        var at = text.AsSpan().StartsWith("From "u8) ? text.AsSpan().IndexOf((byte)'\n') + 1 : 0;
        while (text.AsSpan(at).IndexOfAnyExceptInRange((byte)'!', (byte)'~') is > 0 and var word
            && text.AsSpan(at, word).IndexOf((byte)':') > 0)
        {
            var end = at;
            do
            {
                end += text.AsSpan(end).IndexOf((byte)'\n') + 1;
            }
            while (end < text.Length && text[end] is (byte)' ' or (byte)'\t');

            if (!Header.TryParse(text, at, end - at, out var field))
            {
                break;
            }

            header.Add(field);
            at = end;
        }

        return (header, text.AsSpan(at).StartsWith("\r\n"u8) ? at + 2 : at);
    }

    private static void Complete(List<Header> header, MailboxAddress author, SendmailSettings settings,
        DateTimeOffset now)
    {
        header.RemoveAll(static field => field.Id is HeaderId.Bcc or HeaderId.ResentBcc or HeaderId.ReturnPath);
        for (var index = 0; index < header.Count; index++)
        {
            // Cron writes "From: root (Cron Daemon)" and "To: root".
            if (header[index].Id is HeaderId.From or HeaderId.To or HeaderId.Cc or HeaderId.ReplyTo or HeaderId.Sender
                && InternetAddressList.TryParse(header[index].RawValue, out var list)
                && list.Mailboxes.Any(static one => one is { Domain: "" or "localhost", LocalPart.Length: > 0 }))
            {
                var qualified = new InternetAddressList(list.Mailboxes.Select(one => Qualify(one, settings)));
                header[index] = new(header[index].Id, qualified.ToString(encode: false));
            }
        }

        (HeaderId Id, string Value)[] required =
        [
            (HeaderId.From, author.ToString(encode: false)), (HeaderId.Date, DateUtils.FormatDate(now)),
            (HeaderId.MessageId, $"<{MimeUtils.GenerateMessageId(settings.Domain)}>"),
        ];
        header.AddRange([.. required.Where(one => !header.Exists(field => field.Id == one.Id))
            .Select(static one => new Header(one.Id, one.Value))]);
    }
}
