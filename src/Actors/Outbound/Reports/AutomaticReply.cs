using System.Text;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Text;
using MailCluster.Shared.Translations;
using MimeKit;

namespace MailCluster.Actors.Outbound.Reports;

/// <summary>Why a message gets no automatic reply (RFC 3834 §2).</summary>
public enum ReplyHindrance
{
    None,

    /// <summary>The message has a null reverse-path, as bounces do.</summary>
    NullSender,

    /// <summary>The sender is an unattended address, such as a list owner, MAILER-DAEMON or noreply.</summary>
    NobodyReads,

    /// <summary>The user is the sender.</summary>
    OwnMessage,

    /// <summary>The message was generated automatically.</summary>
    Automatic,

    /// <summary>The message is mailing list or bulk mail.</summary>
    List,

    /// <summary>The user is not named in To:, Cc: or a similar header.</summary>
    NotToUser,
}

/// <summary>Decides whether a message gets an out-of-office reply, and composes the reply (RFC 3834).</summary>
public static class AutomaticReply
{
    private static readonly HeaderId[] RecipientFields =
    [
        HeaderId.To, HeaderId.Cc, HeaderId.Bcc, HeaderId.ResentTo, HeaderId.ResentCc, HeaderId.ResentBcc,
    ];

    /// <summary>Returns whether the current time is within the reply's active period.</summary>
    public static bool IsInForce(AutoReply reply, DateTimeOffset now) =>
        now >= (reply.From ?? DateTimeOffset.MinValue) && now < (reply.Until ?? DateTimeOffset.MaxValue);

    /// <param name="octets">The message as stored, or its header.</param>
    /// <param name="sender">The reverse-path as written in SMTP.</param>
    /// <param name="addresses">The user's own address and aliases.</param>
    public static ReplyHindrance HindranceOf(
        ReadOnlySpan<byte> octets, string sender, IReadOnlyCollection<string> addresses)
    {
        if (sender.Length == 0)
        {
            return ReplyHindrance.NullSender;
        }

        var own = addresses.Select(Folded).ToHashSet(StringComparer.Ordinal);
        var header = WrittenMessage.HeaderOf(octets);
        return own.Contains(Folded(sender)) ? ReplyHindrance.OwnMessage
            : IsUnread(sender) || Mailboxes(header, HeaderId.From).Any(IsUnread) ? ReplyHindrance.NobodyReads
            : header.Any(IsAutomatic) ? ReplyHindrance.Automatic
            : header.Any(IsOfList) ? ReplyHindrance.List
            : RecipientFields.Any(x => Mailboxes(header, x).Any(address => own.Contains(Folded(address))))
                ? ReplyHindrance.None
            : ReplyHindrance.NotToUser;
    }

    /// <param name="octets">The received message as stored, or only its header.</param>
    /// <param name="sender">The message's sender, who gets the reply (RFC 3834 §4).</param>
    /// <param name="address">The user's address.</param>
    /// <param name="body">The body id of the reply, which makes its Message-ID unique.</param>
    public static WrittenMessage Write(
        AutoReply reply, ReadOnlySpan<byte> octets, string sender, string address, BodyId body, DateTimeOffset now) =>
        Write(Language.English, reply, octets, sender, address, body, now);

    /// <summary>The reply is the user's own mail, so it does not name the provider.</summary>
    internal static WrittenMessage Write(
        Language language, AutoReply reply, ReadOnlySpan<byte> octets, string sender, string address, BodyId body,
        DateTimeOffset now)
    {
        var header = WrittenMessage.HeaderOf(octets);
        var answered = WrittenMessage.SubjectOf(header);
        var subject = reply.Subject.Length > 0 ? UntrustedText.OneLine(reply.Subject)
            : answered.Length > 0 ? language.Text("Automatic reply: {subject}", answered)
            : language.Text("Automatic reply");
        var from = new MailboxAddress(null, address);
        var text = WrittenMessage.Part(
            "text", "plain", Encoding.UTF8.GetBytes(reply.Text), WrittenMessage.NeedsSmtpUtf8(from, sender));
        text.ContentType.Charset = "utf-8";
        MimeEntity content = string.IsNullOrWhiteSpace(reply.Html) ? text
            : new MultipartAlternative(Alternative("plain", reply.Text), Alternative("html", reply.Html));
        return WrittenMessage.Write(from, sender, subject, content, header, body, now);
    }

    /// <summary>Quoted-printable could triple the size, and both parts must fit into the head of a body.</summary>
    private static TextPart Alternative(string subtype, string text) => new(subtype)
    {
        Text = text.ReplaceLineEndings("\r\n"),
        ContentTransferEncoding = ContentEncoding.Base64,
    };

    /// <summary>Folds an address and removes its tag, so that user+news@ equals user@.</summary>
    private static string Folded(string address) => !AddressName.TryParse(address, out var name) ? address
        : DomainName.FoldAddress((name.TryWithoutTag(out var untagged) ? untagged : name).ToString());

    private static IEnumerable<string> Mailboxes(HeaderList header, HeaderId id) => header
        .Where(field => field.Id == id)
        .SelectMany(field => InternetAddressList.TryParse(field.RawValue, out var list) ? list.Mailboxes : [])
        .Select(mailbox => mailbox.Address);

    /// <summary>Recognizes the addresses of list software and no-reply senders (RFC 3834 §2).</summary>
    private static bool IsUnread(string address)
    {
        var folded = Folded(address);
        var local = folded[..Math.Max(folded.LastIndexOf('@'), 0)];
        var letters = string.Concat(local.Where(char.IsAsciiLetter));
        return local.StartsWith("owner-", StringComparison.Ordinal)
            || local.EndsWith("-owner", StringComparison.Ordinal)
            || local.EndsWith("-request", StringComparison.Ordinal)
            || local.EndsWith("-bounces", StringComparison.Ordinal)
            || letters is "mailerdaemon" or "listserv" or "majordomo" or "bounce" or "bounces"
            || letters.Contains("noreply", StringComparison.Ordinal)
            || letters.Contains("donotreply", StringComparison.Ordinal);
    }

    /// <summary>
    /// Recognizes headers that mark automatic mail or suppress replies. X-Auto-Response-Suppress comes from Exchange,
    /// where OOF means "out of office".
    /// </summary>
    private static bool IsAutomatic(Header field) => field.Id switch
    {
        HeaderId.AutoSubmitted => !FirstWord(field).Equals("no", StringComparison.OrdinalIgnoreCase),
        HeaderId.ContentType => FirstWord(field).Equals("multipart/report", StringComparison.OrdinalIgnoreCase),

        _ => field.Field.Equals("X-Auto-Response-Suppress", StringComparison.OrdinalIgnoreCase)
            && field.Value.ToUpperInvariant().Split(',', StringSplitOptions.TrimEntries)
                .Any(static what => what is "ALL" or "OOF" or "AUTOREPLY"),
    };

    private static bool IsOfList(Header field) => field.Id == HeaderId.Precedence
        ? FirstWord(field).ToUpperInvariant() is "BULK" or "LIST" or "JUNK"
        : field.Field.StartsWith("List-", StringComparison.OrdinalIgnoreCase);

    /// <summary>Returns the header's value up to the first parameter, comment or space.</summary>
    private static string FirstWord(Header field) => field.Value.Trim().Split(';', '(', ' ')[0];
}
