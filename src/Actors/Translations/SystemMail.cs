using System.Text;
using MailCluster.Actors.Outbound.Reports;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Text;
using MailCluster.Shared.Translations;
using MimeKit;

namespace MailCluster.Actors.Translations;

/// <summary>Writes the server's own mail to its users, with the provider's name and links.</summary>
internal sealed class SystemMail(LanguageCatalog languages, Provider provider)
{
    /// <summary>Has the built-in languages, and names no provider.</summary>
    public static SystemMail Plain { get; } = new(new(), new());

    public LanguageCatalog Languages => languages;

    public Provider Provider => provider;

    public Language LanguageOf(AccountRecord? user) =>
        languages.Choose(user?.Language, user?.BrowserLanguage, user?.TenantLanguage);

    /// <summary>Writes a notice that no autoresponder answers (RFC 3834 §5).</summary>
    /// <param name="paragraphs">Already translated, like the subject; see <see cref="Language.Paragraph"/>.</param>
    /// <param name="finish">Changes the header before the message is written.</param>
    public WrittenMessage Write(
        Language language, string from, string to, string subject, IEnumerable<string> paragraphs, BodyId body,
        DateTimeOffset now, Action<MimeMessage>? finish = null)
    {
        var sender = new MailboxAddress(provider.OwnName, from);
        var text = TextPart(language, string.Join("\n\n", paragraphs) + "\n", WrittenMessage.NeedsSmtpUtf8(sender, to));
        return WrittenMessage.Write(sender, to, UntrustedText.OneLine(subject), text, [], body, now, message =>
        {
            message.Headers[HeaderId.AutoSubmitted] = "auto-generated";
            finish?.Invoke(message);
        });
    }

    /// <summary>Returns the text, which must end with a line end, followed by the provider's signature.</summary>
    /// <param name="isClean">True if the path is known to be 8-bit clean.</param>
    public MimePart TextPart(Language language, string text, bool isClean)
    {
        var links = provider.Links(language).Select(static link => $"{link.Title}: {link.Url}");
        var signature = string.Join('\n', provider.OwnName is { } name ? links.Prepend(name) : links);
        var part = WrittenMessage.Part(
            "text", "plain", Encoding.UTF8.GetBytes(signature is "" ? text : $"{text}\n-- \n{signature}\n"), isClean);
        part.ContentType.Charset = "utf-8";
        if (language.Tag != Language.English.Tag)
        {
            part.Headers[HeaderId.ContentLanguage] = language.Tag;
        }

        return part;
    }
}
