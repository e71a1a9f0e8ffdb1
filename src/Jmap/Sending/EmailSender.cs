using System.Text;
using MailCluster.Actors.Outbound.Reports;
using MailCluster.Actors.Storage;
using MailCluster.Intake;
using MailCluster.Intake.Inspection;
using MailCluster.Jmap.Blobs;
using MailCluster.Jmap.Core;
using MailCluster.Jmap.Records;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Emails;
using MailCluster.Shared.Mime;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Smtp;
using MailCluster.Storage.Stores;

namespace MailCluster.Jmap.Sending;

/// <summary>Submits an Email, and translates the listener's refusals into the errors of RFC 8621 §7.5.</summary>
internal sealed class EmailSender(
    ISubmissions listener, IBodyStore bodies, SwitchStore switches, Identities identities)
{
    private static readonly JmapError NoSuchEmail = JmapError.InvalidProperties("There is no such Email.", "emailId");

    /// <summary>Returns the "id" and the "envelope" of the submission, once the message is durable.</summary>
    /// <param name="isFiled">The client puts the Email into the account's Sent folder.</param>
    public async ValueTask<MethodResult> SendAsync(
        JmapCall call, Identity identity, StoredEmail email, Envelope? envelope, bool isFiled)
    {
        if (listener.Rules is not { } rules)
        {
            return ForbiddenToSend("This server has no submission listener.");
        }

        if (!await MaySendAsync(call.Request.User))
        {
            return ForbiddenToSend(SmtpReplies.SendingOff.Value.FirstLine);
        }

        var (blob, user) = (Blob.Of(bodies, email.Message), call.Request.User);
        if (await blob.OpenText!().ReadHeaderAsync((int)Math.Min(rules.MaxHeaderSize, int.MaxValue)) is not { } head)
        {
            return NoSuchEmail;
        }

        // Both faults would lose recipients, and a stray line can turn a later Bcc field into text.
        if (head.Length > rules.MaxHeaderSize || !HasOnlyFields(head.Span))
        {
            return InvalidEmail("The header is too large, or has a line that is not a field.", "headers");
        }

        var header = WrittenMessage.HeaderOf(head.Span);
        if (Envelope.FindInvalid(header, envelope is null) is [_, ..] invalid)
        {
            return InvalidEmail("An address field is malformed, or names several senders.", invalid);
        }

        envelope ??= Envelope.Of(header, identity);
        if (CheckRecipients(envelope, rules) is { } error)
        {
            return error;
        }

        var isAscii = Ascii.IsValid(head.Span) && envelope.To.Append(envelope.From).All(to => Ascii.IsValid(to.Path));
        var from = envelope.From.ToArgument(
        [
            FormattableString.Invariant($"SIZE={blob.Size}"), .. isAscii ? [] : (string[])["SMTPUTF8"],
            .. email.Message.Traits.HasFlag(MessageTraits.Binary) ? (string[])["BODY=BINARYMIME"] : [],
        ]);
        await using var content = blob.Open();
        var result = await listener.SubmitAsync(new(
            user, RecordType.ClientOf(call), from, [.. envelope.To.Select(static to => to.ToArgument())], content,
            blob.Size)
        {
            FilesCopyIn = isFiled ? new AccountId(call.Account.Mailbox.Value) : null,
        });
        return result.Reply.IsError ? Translate(result, envelope, rules)
            : new JsonObject { ["id"] = "Q" + result.QueueId, ["envelope"] = envelope.ToJson() };
    }

    /// <summary>SMTP checks this at the login, which must succeed here so that the user can read mail.</summary>
    private async ValueTask<bool> MaySendAsync(SaslIdentity user) => user.Delegation is not { IsMaster: true }
        && (!user.SwitchedOff.HasFlag(UserSwitches.Smtp) || await switches.FindAsync(
            user.Tenant, await identities.OwnerOfAsync(user.Account.Mailbox), default) is { MaySendByJmap: true });

    private static bool HasOnlyFields(ReadOnlySpan<byte> head)
    {
        var rest = head.StartsWith(Encoding.UTF8.Preamble) ? head[Encoding.UTF8.Preamble.Length..] : head;
        while (!HeaderSection.NameOf(rest).IsEmpty)
        {
            rest = rest[HeaderSection.FieldLength(rest)..];
        }

        return !head.IsEmpty && rest.Trim("\r\n"u8).IsEmpty;
    }

    private static JmapError? CheckRecipients(Envelope envelope, SmtpSessionOptions rules) =>
        envelope.To.Length == 0 ? new("noRecipients", "The message has no recipients.")
        : envelope.To.Length > rules.MaxRecipientsPerMessage
            ? new JmapError("tooManyRecipients").With("maxRecipients", rules.MaxRecipientsPerMessage)
        : envelope.To.Where(static to => !EnvelopeAddress.IsValid(to.Email)).ToList() is [_, ..] malformed
            ? InvalidRecipients("A recipient is not an email address.", malformed) : null;

    private static JmapError Translate(SubmissionResult result, Envelope envelope, SmtpSessionOptions rules)
    {
        foreach (var reply in result.Refused.Select(static one => one.Reply).Append(result.Reply))
        {
            var text = reply.FirstLine;
            var error = SmtpRefusals.NameOf(reply) switch
            {
                _ when reply == SmtpReplies.ForeignSender.Value => new JmapError("forbiddenMailFrom", text),
                _ when reply == AuthorInspector.NotYours.Reply => new("forbiddenFrom", text),
                _ when reply == SmtpReplies.SendingOff.Value => ForbiddenToSend(text),
                _ when reply.Enhanced == "5.3.4" =>
                    new JmapError("tooLarge", text).With("maxSize", rules.MaxMessageSize),
                "rate_exceeded" => new("rateLimit", text),
                "loop" => InvalidEmail(text, "headers"),
                "protocol_error" => JmapError.InvalidProperties(text, "envelope"),
                "store_unavailable" => ForbiddenToSend(text),
                _ => null,
            };
            if (error is not null)
            {
                return error;
            }
        }

        return result.Refused.Count == 0 ? ForbiddenToSend(result.Reply.FirstLine) : InvalidRecipients(
            string.Join("; ", result.Refused.Select(one => $"{one.Reply.FirstLine} ({envelope.To[one.Index].Email})")),
            result.Refused.Select(one => envelope.To[one.Index]));
    }

    private static JmapError ForbiddenToSend(string description) => new("forbiddenToSend", description);

    private static JmapError InvalidEmail(string description, params string[] properties) =>
        new JmapError("invalidEmail", description).With("properties", properties.ToJson());

    private static JmapError InvalidRecipients(string description, IEnumerable<EnvelopeAddress> recipients) =>
        new JmapError("invalidRecipients", description)
            .With("invalidRecipients", recipients.Select(static to => to.Email).ToJson());
}
