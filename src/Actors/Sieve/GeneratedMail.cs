using System.Text;
using MailCluster.Actors.Outbound.Reports;
using MailCluster.Shared;
using MailCluster.Shared.Sieve;
using MailCluster.Shared.Text;
using MailCluster.Shared.Translations;
using MimeKit;

namespace MailCluster.Actors.Sieve;

/// <summary>Composes the messages of "vacation" (RFC 5230 §5) and "notify" (RFC 5436 §2.7).</summary>
internal static class GeneratedMail
{
    public static WrittenMessage Reply(
        Language language, FilterPlan plan, SieveAction.Vacation action, MailboxAddress from, BodyId body)
    {
        var header = WrittenMessage.HeaderOf(plan.Message.Beginning.Span);
        var answered = WrittenMessage.SubjectOf(header);
        var subject = action.Subject is { Length: > 0 } given ? UntrustedText.OneLine(given)
            : answered.Length > 0 ? $"Auto: {answered}" : language.Text("Automated reply");
        var content = (action.IsMime ? Entity(action.Reason) : null) ?? Text(action.Reason);
        return WrittenMessage.Write(from, plan.Message.Sender, subject, content, header, body, plan.Now);
    }

    public static WrittenMessage Notification(
        Language language, FilterPlan plan, SieveAction.Notify action, MailboxAddress from, string recipient,
        BodyId body)
    {
        var header = WrittenMessage.HeaderOf(plan.Message.Beginning.Span);
        var subject = WrittenMessage.SubjectOf(header);
        var text = action.Target.Body ?? language.Text("A message has arrived for {address}.", plan.Mailbox.Address)
            + $"\n\n{language.Text("From")}: {UntrustedText.OneLine(header[HeaderId.From] ?? "")}\n"
            + $"{language.Text("Subject")}: {subject}\n";
        return WrittenMessage.Write(
            from, recipient, UntrustedText.OneLine(action.Message ?? action.Target.Subject ?? subject), Text(text), [],
            body, plan.Now,
            message =>
            {
                var owner = DomainName.FoldAddress(plan.Mailbox.Address);
                message.Headers[HeaderId.AutoSubmitted] = Ascii.IsValid(owner)
                    ? $"auto-notified; owner-email={MimeKit.Utils.MimeUtils.Quote(owner)}"
                    : $"auto-notified; owner-token=\"{plan.Mailbox.Id.Value:X}\"";
                message.Importance = action.Importance switch
                {
                    1 => MessageImportance.High,
                    3 => MessageImportance.Low,
                    _ => MessageImportance.Normal,
                };
            });
    }

    private static MimePart Text(string text)
    {
        var part = WrittenMessage.Part("text", "plain", Encoding.UTF8.GetBytes(text), isClean: false);
        part.ContentType.Charset = "utf-8";
        return part;
    }

    /// <summary>Returns null if the text is not a MIME entity. Only its Content fields are kept.</summary>
    private static MimeEntity? Entity(string text)
    {
        try
        {
            using var stream = new MemoryStream(Encoding.UTF8.GetBytes(text));
            var entity = MimeEntity.Load(stream);
            foreach (var field in entity.Headers.ToArray()
                .Where(static field => !field.Field.StartsWith("Content-", StringComparison.OrdinalIgnoreCase)))
            {
                entity.Headers.Remove(field);
            }

            entity.Prepare(EncodingConstraint.SevenBit);
            return entity;
        }
        catch (FormatException)
        {
            return null;
        }
    }
}
