using MailCluster.Actors.Delivery;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Outbound.Reports;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Sieve;
using MailCluster.Shared.Sieve.Running;
using MailCluster.Shared.Text;
using MimeKit;

namespace MailCluster.Actors.Sieve;

/// <summary>
/// Plans the actions that generate mail: "vacation", "notify" and "reject". Junk causes none of them.
/// </summary>
/// <remarks>The methods throw <see cref="StoreUnavailableException"/>.</remarks>
internal sealed class OutgoingActions(
    SenderReports reports, RecipientRoutes routes, IAutoReplyStore replies, ISieveDeliveryStore store,
    MailboxOwners owners)
{
    public const string DefaultRejection = "The recipient's mail filter rejected the message";

    private const string Junk = "the message is junk";
    private const string SendingOff = "sending is turned off";
    private const string Forged = "the sender failed SPF";
    private const string Undeliverable = "its address accepts no mail, or the text is too long";

    /// <summary>RFC 5230. The rules for who is answered are those of the out-of-office reply.</summary>
    public async ValueTask AddAsync(FilterPlan plan, SieveAction.Vacation action)
    {
        var (sender, recipient) = (plan.Message.Sender, plan.Row.Envelope.Recipient);
        var key = SieveState.Hash("vacation", action.Handle, sender.ToLowerInvariant());
        var hindrance = AutomaticReply.HindranceOf(
            plan.Message.Beginning.Span, sender, [recipient, plan.Mailbox.Address, .. action.Addresses]);
        var persons = await owners.FindPersonsAsync(action.Persons, plan.Mailbox.Tenant);
        var why = plan.Message.IsJunk ? Junk
            : !MayAnswer(plan) ? Forged
            : await routes.IsLockedAsync(plan.Mailbox.User) ? Redirects.Locked
            : action.Level == SieveLevel.User && !await routes.MaySendAsync(plan.Mailbox.User, persons.State)
                ? SendingOff
            : hindrance != ReplyHindrance.None ? Describe(hindrance)
            : await replies.FindAsync(plan.Mailbox.Id, CancellationToken.None) is { } own
                && AutomaticReply.IsInForce(own, plan.Now) ? "the user's out-of-office reply is on"
            : action.Interval > TimeSpan.Zero && await store.HasMarkAsync(plan.Mailbox.Id, key, plan.Now)
                ? "the sender has had it"
            : null;
        if (why is not null)
        {
            plan.Report.Add(SieveEffect.Skipped, $"no vacation reply: {why}");
            return;
        }

        var from = await FromAsync(plan, action.From, recipient);
        var language = reports.Mail.LanguageOf(
            await routes.Directory.FindLoginAsync(plan.Mailbox.Address, CancellationToken.None));
        var mail = await reports.ComposeAsync(
            sender, plan.Mailbox.User, from.Address, plan.Now,
            body => GeneratedMail.Reply(language, plan, action, from, body),
            persons, isTenants: action.Level != SieveLevel.User);
        if (Add(plan, mail, plan.Rows))
        {
            plan.Marks.Add(new(key, plan.Now + action.Interval));
            plan.Report.Add(SieveEffect.Answered, "vacation reply sent");
        }
        else
        {
            plan.Report.Add(SieveEffect.Failed, $"no vacation reply to the sender: {Undeliverable}");
        }
    }

    /// <summary>RFC 5436. Automatic mail causes no notification, so notifications cannot loop (§2.7).</summary>
    public async ValueTask AddAsync(FilterPlan plan, SieveAction.Notify action)
    {
        var isAutomatic = plan.Message.Header.Fields.Any(static field => field.Is("Auto-Submitted")
            && !field.Written.Split(';', '(', ' ')[0].Equals("no", StringComparison.OrdinalIgnoreCase));
        if (plan.Message.IsJunk || isAutomatic)
        {
            plan.Report.Add(
                SieveEffect.Skipped, $"no notification: {(isAutomatic ? Describe(ReplyHindrance.Automatic) : Junk)}");
            return;
        }

        var from = await FromAsync(plan, action.From, plan.Mailbox.Address);
        var language = reports.Mail.LanguageOf(
            await routes.Directory.FindLoginAsync(plan.Mailbox.Address, CancellationToken.None));
        var persons = await owners.FindPersonsAsync(action.Persons, plan.Mailbox.Tenant);
        foreach (var to in action.Target.To.Concat(action.Target.Cc))
        {
            // A notification can quote the message, so it counts as forwarding too.
            var obstacle = await routes.IsLockedAsync(plan.Mailbox.User) ? Redirects.Locked
                : action.Level != SieveLevel.User ? null
                : !await routes.MaySendAsync(plan.Mailbox.User, persons.State) ? SendingOff
                : !await routes.MayForwardAsync(plan.Mailbox.User, persons.State, to) ? Redirects.ForwardingOff : null;
            if (obstacle is not null)
            {
                plan.Report.Add(SieveEffect.Skipped, $"<{to}> was not notified: {obstacle}");
                continue;
            }

            var mail = await reports.ComposeAsync(
                to, plan.Mailbox.User, from.Address, plan.Now,
                body => GeneratedMail.Notification(language, plan, action, from, to, body),
                persons, isTenants: action.Level != SieveLevel.User);
            var isSent = Add(plan, mail, plan.Rows);
            plan.Report.Add(
                isSent ? SieveEffect.Notified : SieveEffect.Failed,
                isSent ? $"notified <{to}>" : $"<{to}> was not notified: {Undeliverable}");
        }
    }

    /// <summary>RFC 5429, for a message that could not be refused in its SMTP session.</summary>
    public async ValueTask AddAsync(FilterPlan plan, SieveAction.Reject action)
    {
        if (plan.Message.IsJunk)
        {
            plan.Current.MustKeep = true;
            plan.Report.Add(SieveEffect.Skipped, $"not bounced: {Junk}");
            return;
        }

        // The address may be forged, and its owner would get the bounce (RFC 5429 §2.1).
        if (plan.Message.Sender.Length > 0 && !MayAnswer(plan))
        {
            (plan.Current.MustKeep, plan.Current.IsUnwanted) = (true, true);
            plan.Report.Add(SieveEffect.Skipped, $"not bounced: {Forged}");
            return;
        }

        var reason = UntrustedText.OneLine(action.Reason.ReplaceLineEndings(" ")).Trim();
        var reply =
            new RemoteReply(0, "5.7.1", reason.Length == 0 ? DefaultRejection : $"{DefaultRejection}: {reason}");
        if (!Add(plan, await reports.DraftAsync(ReportedAction.Failed, [new(plan.Row, "", reply)]), plan.BounceRows)
            && ReportPolicy.IsDue(plan.Message.Sender, plan.Row.Envelope.Wishes.Notify, ReportedAction.Failed))
        {
            (plan.Current.MustKeep, plan.Current.IsUnwanted) = (true, true);
            plan.Report.Add(SieveEffect.Skipped, "not bounced: the sender's address accepts no mail");
            return;
        }

        plan.Report.Add(SieveEffect.Rejected, $"rejected: {reason}");
    }

    private static bool MayAnswer(FilterPlan plan) => plan.Row.Envelope.Origin is not { MayBeAnswered: false };

    private static bool Add(FilterPlan plan, SpoolPlan mail, List<SpoolRow> rows)
    {
        plan.Bodies.AddRange(mail.Bodies);
        rows.AddRange(mail.Rows);
        return !mail.Rows.IsEmpty;
    }

    public static string Describe(ReplyHindrance hindrance) => hindrance switch
    {
        ReplyHindrance.NullSender => "the message is a bounce",
        ReplyHindrance.NobodyReads => "the sender is an unattended address",
        ReplyHindrance.OwnMessage => "the user is the sender",
        ReplyHindrance.Automatic => "the message was sent automatically",
        ReplyHindrance.List => "the message is list or bulk mail",
        _ => "the header does not name the user as a recipient",
    };

    /// <summary>":from" and the fallback count only if the user may send from them (RFC 5230 §4.3).</summary>
    private async ValueTask<MailboxAddress> FromAsync(FilterPlan plan, string? requested, string fallback)
    {
        var user = plan.Mailbox.User;
        return requested is not null && MailboxAddress.TryParse(requested, out var from)
            && await routes.IsOwnAsync(from.Address, user, CancellationToken.None) ? from
            : await routes.IsOwnAsync(fallback, user, CancellationToken.None)
                && MailboxAddress.TryParse($"<{fallback}>", out var plain) ? plain
            : new MailboxAddress(null, plan.Mailbox.Address);
    }
}
