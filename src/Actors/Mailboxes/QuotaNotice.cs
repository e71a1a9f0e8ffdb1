using MailCluster.Actors.Translations;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Actors.Mailboxes;

/// <summary>
/// Composes the warning that a nearly full mailbox receives. It is marked as automatic, so that no autoresponder
/// answers it (null reverse-path and "Auto-Submitted: auto-generated", RFC 3834 §5).
/// </summary>
public static class QuotaNotice
{
    /// <param name="address">Address of the mailbox that gets the notice.</param>
    /// <param name="body">Id of the notice's body, which makes its Message-ID unique.</param>
    /// <param name="used">The bytes in use, not counting this message.</param>
    /// <param name="storage">The quota in bytes.</param>
    public static byte[] Write(string address, BodyId body, long used, long storage, DateTimeOffset now) =>
        Write(SystemMail.Plain, null, address, body, used, storage, now);

    internal static byte[] Write(
        SystemMail mail, string? languageTag, string address, BodyId body, long used, long storage, DateTimeOffset now)
    {
        var language = mail.Languages.Choose(languageTag);
        var domain = address[(address.LastIndexOf('@') + 1)..];
        var percent = StorageText.Percent(used, storage);
        string[] paragraphs =
        [
            language.Paragraph(
                "The mailbox {address}\nis using {used} of its {quota} quota ({percent} %).", address,
                language.Size(used), language.Size(storage), percent),
            language.Paragraph(
                "When it is full, new mail will be refused. To make room, delete\n"
                + "messages that you no longer need. The space is freed immediately."),
        ];
        return mail.Write(
            language, $"postmaster@{domain}", address, language.Text("Your mailbox is {percent} % full", percent),
            paragraphs, body, now,
            message => message.MessageId = $"quota.{body.Value:X}.{now.ToUnixTimeMilliseconds():X}@{domain}").Octets;
    }
}
