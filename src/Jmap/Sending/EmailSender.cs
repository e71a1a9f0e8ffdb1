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
using MailCluster.Shared.Smtp.Grammar;
using MailCluster.Storage.Stores.Terms;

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

        var blob = Blob.Of(bodies, email.Message);
        var headerOctetsMax = (int)Math.Min(rules.MaxHeaderSize, int.MaxValue);
        if (await blob.OpenText!().ReadHeaderAsync(headerOctetsMax) is not { } head)
        {
            return NoSuchEmail;
        }

        // Both faults would lose recipients, and a stray line can turn a later Bcc field into text.
        if (head.Length > rules.MaxHeaderSize || !HasOnlyFields(head.Span))
        {
            return InvalidEmail("The header is too large, or has a line that is not a field.", "headers");
        }

        var header = WrittenMessage.HeaderOf(head.Span);
        if (Envelope.FindInvalid(header, needsEnvelope: envelope is null) is [_, ..] invalid)
        {
            return InvalidEmail("An address field is malformed, or names several senders.", invalid);
        }

        envelope ??= Envelope.Of(header, identity);
        if (CheckRecipients(envelope, rules) is { } error)
        {
            return error;
        }

        var from = envelope.From.ToArguments(NeededParameters(email, blob.Size, head.Span, envelope));
        List<PathWithParameters> recipients = [.. envelope.To.Select(static to => to.ToArguments())];
        await using var content = blob.Open();
        var submission = new Submission(
            call.Request.User, RecordType.ClientOf(call), from, recipients, content, blob.Size)
        {
            FilesCopyIn = isFiled ? new AccountId(call.Account.Mailbox.Value) : null,
        };
        var result = await listener.SubmitAsync(submission);
        if (result.Reply.IsError)
        {
            return Translate(result, envelope, rules);
        }

        return new JsonObject { ["id"] = "Q" + result.QueueId, ["envelope"] = envelope.ToJson() };
    }

    /// <summary>SMTP checks this at the login, which must succeed here so that the user can read mail.</summary>
    private async ValueTask<bool> MaySendAsync(SaslIdentity user)
    {
        if (user.Delegation is { IsMaster: true })
        {
            return false;
        }

        if (!user.SwitchedOff.HasFlag(UserSwitches.Smtp))
        {
            return true;
        }

        var owner = await identities.OwnerOfAsync(user.Account.Mailbox);
        return await switches.FindAsync(user.Tenant, owner, default) is { MaySendByJmap: true };
    }

    /// <summary>Returns the parameters of MAIL that describe the message.</summary>
    private static List<EsmtpParameter> NeededParameters(
        StoredEmail email, long size, ReadOnlySpan<byte> head, Envelope envelope)
    {
        List<EsmtpParameter> needed = [EsmtpParameter.Size(size)];
        if (!Ascii.IsValid(head) || envelope.To.Append(envelope.From).Any(static one => one.Path.NeedsUtf8))
        {
            needed.Add(EsmtpParameter.SmtpUtf8);
        }

        if (email.Message.Traits.HasFlag(MessageTraits.Binary))
        {
            needed.Add(EsmtpParameter.BinaryMime);
        }

        return needed;
    }

    private static bool HasOnlyFields(ReadOnlySpan<byte> head)
    {
        var rest = head.StartsWith(Encoding.UTF8.Preamble) ? head[Encoding.UTF8.Preamble.Length..] : head;
        while (!HeaderSection.NameOf(rest).IsEmpty)
        {
            rest = rest[HeaderSection.FieldLength(rest)..];
        }

        return !head.IsEmpty && rest.Trim("\r\n"u8).IsEmpty;
    }

    private static JmapError? CheckRecipients(Envelope envelope, SmtpSessionOptions rules)
    {
        if (envelope.To.Length == 0)
        {
            return new("noRecipients", "The message has no recipients.");
        }

        if (envelope.To.Length > rules.MaxRecipientsPerMessage)
        {
            return new JmapError("tooManyRecipients").With("maxRecipients", rules.MaxRecipientsPerMessage);
        }

        var malformed = envelope.To.Where(static to => !EnvelopeAddress.IsValid(to.Email)).ToList();
        return malformed.Count > 0 ? InvalidRecipients("A recipient is not an email address.", malformed) : null;
    }

    private static JmapError Translate(SubmissionResult result, Envelope envelope, SmtpSessionOptions rules)
    {
        foreach (var reply in result.Refused.Select(static one => one.Reply).Append(result.Reply))
        {
            if (ErrorOfWholeMessage(reply, rules) is { } error)
            {
                return error;
            }
        }

        if (result.Refused.Count == 0)
        {
            return ForbiddenToSend(result.Reply.FirstLine);
        }

        var reasons = result.Refused.Select(one => $"{one.Reply.FirstLine} ({envelope.To[one.Index].Email})");
        var recipients = result.Refused.Select(one => envelope.To[one.Index]);
        return InvalidRecipients(string.Join("; ", reasons), recipients);
    }

    /// <summary>Returns the error for a refusal that is no fault of a recipient, even if it answers RCPT.</summary>
    private static JmapError? ErrorOfWholeMessage(SmtpReply reply, SmtpSessionOptions rules)
    {
        var text = reply.FirstLine;
        return SmtpRefusals.NameOf(reply) switch
        {
            _ when reply == SmtpReplies.ForeignSender.Value => new JmapError("forbiddenMailFrom", text),
            _ when reply == AuthorInspector.NotYours.Reply => new("forbiddenFrom", text),
            _ when reply == SmtpReplies.SendingOff.Value => ForbiddenToSend(text),
            _ when reply.Enhanced == "5.3.4" => new JmapError("tooLarge", text).With("maxSize", rules.MaxMessageSize),
            "rate_exceeded" => new("rateLimit", text),
            "loop" => InvalidEmail(text, "headers"),
            "protocol_error" => JmapError.InvalidProperties(text, "envelope"),
            "store_unavailable" => ForbiddenToSend(text),
            _ => null,
        };
    }

    private static JmapError ForbiddenToSend(string description) => new("forbiddenToSend", description);

    private static JmapError InvalidEmail(string description, params string[] properties) =>
        new JmapError("invalidEmail", description).With("properties", properties.ToJson());

    private static JmapError InvalidRecipients(string description, IEnumerable<EnvelopeAddress> recipients) =>
        new JmapError("invalidRecipients", description)
            .With("invalidRecipients", recipients.Select(static to => to.Email).ToJson());
}
