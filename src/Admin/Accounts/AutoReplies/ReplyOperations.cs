using System.Globalization;
using System.Text;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Accounts.AutoReplies;

/// <summary>Manages out-of-office replies (RFC 3834).</summary>
internal sealed class ReplyOperations(MemberDirectory lookup, IAutoReplyStore replies, ScriptReplies scripts)
{
    /// <summary>A reply must fit into the first 64 KiB of a body, even if encoding triples its size.</summary>
    public const int TextOctetsMax = 16 * 1024;

    /// <summary>The text and the HTML together, with CRLF. They are sent in base64.</summary>
    private const int AlternativesOctetsMax = 40 * 1024;

    /// <summary>The encoded subject must fit into one header line (RFC 5322 §2.1.1).</summary>
    public const int SubjectLengthMax = 200;

    public Task<Outcome<ReplyView>> FindAsync(Caller caller, string address, CancellationToken cancellationToken) =>
        lookup.User(caller, Permission.ReadMailbox, MemberTask.Reply, address, cancellationToken)
        .RunAsync<ReplyView>(async account =>
        {
            var view = Describe(await replies.FindSavedAsync(account.Id.Mailbox, cancellationToken));
            var ofScript = await scripts.FindAsync(account.Id.Mailbox);
            return view with
            {
                Address = account.Address,
                ScriptState = ofScript?.State,
                ScriptName = ofScript?.Script,
                ScriptText = ofScript?.Text,
            };
        });

    public Task<Refusal?> SetAsync(
        Caller caller, string address, ReplyView reply, CancellationToken cancellationToken) =>
        FindForChange(caller, address, isOn: true, cancellationToken).Validate(() => Check(reply))
        .RunAsync(async account =>
        {
            var old = await replies.FindSavedAsync(account.Id.Mailbox, cancellationToken);

            // Most readers see only the HTML, so it must not outlive the text that it repeats.
            var keepsText = old?.Text.ReplaceLineEndings() == reply.Text.ReplaceLineEndings();
            var wanted = new AutoReply(reply.Subject?.Trim() ?? "", reply.Text, reply.From, reply.Until)
            {
                TimeZone = reply.TimeZone,
                Html = keepsText ? old?.Html : null,
            };
            return await ChangeAsync(caller, account, wanted, cancellationToken);
        });

    /// <summary>Replaces the whole reply, which may be off and may have HTML.</summary>
    public Task<Refusal?> ReplaceAsync(
        Caller caller, string address, AutoReply reply, CancellationToken cancellationToken) =>
        FindForChange(caller, address, !reply.IsOff, cancellationToken)
        .Validate(() => Check(new(reply.Text, reply.Subject, reply.From, reply.Until))
            ?? CheckHtml(reply.Text, reply.Html))
        .RunAsync(account => ChangeAsync(caller, account, reply, cancellationToken));

    /// <summary>Turns the reply on or off. Its text and its period are kept.</summary>
    public Task<Refusal?> SwitchAsync(Caller caller, string address, bool isOn, CancellationToken cancellationToken) =>
        FindForChange(caller, address, isOn, cancellationToken).RunAsync(async account =>
        {
            if (!isOn)
            {
                await WarnOfScriptAsync(caller, account);
            }

            if (await replies.FindSavedAsync(account.Id.Mailbox, cancellationToken) is not { } saved)
            {
                return isOn ? Refusal.Conflict("There is no reply", $"Set a text for {address} first.") : null;
            }

            var wasOn = !saved.IsOff;
            if (wasOn == isOn)
            {
                return null;
            }

            return await ChangeAsync(caller, account, saved with { IsOff = !isOn }, cancellationToken);
        });

    public Task<Refusal?> RemoveAsync(Caller caller, string address, CancellationToken cancellationToken) =>
        FindForChange(caller, address, isOn: false, cancellationToken).RunAsync(async account =>
        {
            await WarnOfScriptAsync(caller, account);
            return await ChangeAsync(caller, account, null, cancellationToken);
        });

    public static Refusal? Check(ReplyView reply)
    {
        if (string.IsNullOrWhiteSpace(reply.Text) || Encoding.UTF8.GetByteCount(reply.Text) > TextOctetsMax
            || reply.Text.Any(IsForbidden))
        {
            return Refusal.Invalid(
                "The text",
                $"Use 1 to {TextOctetsMax} bytes of UTF-8 and no control characters except tabs and line ends.");
        }

        if (reply.Subject is { } subject && (subject.Length > SubjectLengthMax || subject.Any(char.IsControl)))
        {
            return Refusal.Invalid(
                "The subject", $"Use at most {SubjectLengthMax} characters and no control characters.");
        }

        if (reply.TimeZone is not null && LocalDays.Find(reply.TimeZone) is null)
        {
            return Refusal.Invalid("The time zone", LocalDays.Hint);
        }

        return CheckPeriod(reply);
    }

    public static Refusal? CheckHtml(string text, string? html)
    {
        if (html is null)
        {
            return null;
        }

        if (html.Any(IsForbidden) || OctetsWithCrlf(text + html) > AlternativesOctetsMax)
        {
            return Refusal.Invalid(
                "The HTML", $"Use at most {AlternativesOctetsMax} bytes with the text, and no control characters.");
        }

        return null;
    }

    public static bool IsForbidden(char character) =>
        char.IsControl(character) && character is not ('\r' or '\n' or '\t');

    private static ReplyView Describe(AutoReply? reply)
    {
        if (reply is null)
        {
            return new("");
        }

        var text = reply.IsOff ? "" : reply.Text;
        var subject = reply.Subject is "" ? null : reply.Subject;
        return new(text, subject, reply.From, reply.Until)
        {
            TimeZone = reply.TimeZone,
            SavedText = reply.IsOff ? reply.Text : null,
        };
    }

    private static int OctetsWithCrlf(string text) => Encoding.UTF8.GetByteCount(text.ReplaceLineEndings("\r\n"));

    private static Refusal? CheckPeriod(ReplyView reply)
    {
        if (reply.From is not { } from)
        {
            return null;
        }

        if (reply.Until is not { } until || until > from)
        {
            return null;
        }

        var detail = string.Create(
            CultureInfo.InvariantCulture,
            $"The end ({until:u}) is {(until < from ? "before" : "the same as")} the start ({from:u}). "
            + $"It must be later than the start.");
        return Refusal.Invalid("The end", detail);
    }

    private async Task WarnOfScriptAsync(Caller caller, AccountRecord account)
    {
        if (await scripts.FindAsync(account.Id.Mailbox) is not null)
        {
            caller.Warn("A filter still has an automatic reply of its own.");
        }
    }

    private GuardedLookup<AccountRecord> FindForChange(
        Caller caller, string address, bool isOn, CancellationToken cancellationToken)
    {
        var task = isOn ? MemberTask.StartReply : MemberTask.Reply;
        return lookup.User(caller, Permission.ChangeMailbox, task, address, cancellationToken);
    }

    private async Task<Refusal?> ChangeAsync(
        Caller caller, AccountRecord account, AutoReply? reply, CancellationToken cancellationToken)
    {
        var old = await replies.FindSavedAsync(account.Id.Mailbox, cancellationToken);
        if (reply is { IsOff: false })
        {
            reply = reply with { SetBy = caller.In(account).Stored };
        }

        var action = reply switch
        {
            null => "reply.remove",
            { IsOff: true } => "reply.off",
            _ => "reply.set",
        };
        using var audit = caller.Audit(action, account)
            .Set("subject", old?.Subject, reply?.Subject).Set("text", old?.Text, reply?.Text)
            .Set("from", old?.From, reply?.From).Set("until", old?.Until, reply?.Until)
            .Set("html", old?.Html, reply?.Html);
        if (!await replies.SetAsync(account.Id.Mailbox, reply, cancellationToken))
        {
            return Refusal.NotFound("user", account.Address);
        }

        return null;
    }
}
