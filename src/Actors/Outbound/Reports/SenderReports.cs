using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Translations;
using MailCluster.Shared;
using MailCluster.Shared.Diagnosis.MessageTrace;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Sharing;
using MailCluster.Shared.Smtp;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Outbound.Reports;

/// <summary>
/// Creates DSNs and out-of-office replies and routes them to the sender, whether local or remote. They are ordinary
/// spool rows. A DSN that is committed together with the result that it reports is created exactly once, even after a
/// crash.
/// </summary>
/// <param name="hostName">Our host name.</param>
public sealed class SenderReports(
    RecipientRoutes routes, IBodyStore bodies, ISpoolStore spool, string hostName, OutboundOptions options,
    OutboundMetrics metrics, TimeProvider time, ILoggerFactory log)
{
    /// <summary>Is in the Received field that "mailcluster sendmail" adds.</summary>
    internal const string SendmailMark = "(MailCluster sendmail,";

    /// <summary>
    /// The maximum number of bytes returned from a message, so that the DSN fits in the head of a body.
    /// </summary>
    private const int ReturnedOctetsMax = 40 * 1024;

    /// <summary>The lower limit that is used if transfer encoding has made the DSN too large.</summary>
    private const int ReturnedOctetsMin = 8 * 1024;

    private readonly ILogger _log = log.CreateLogger("MailCluster.Outbound");

    /// <summary>If null, a mailbox is taken to belong to the tenant of the address that it was reached by.</summary>
    internal MailboxOwners? Owners { get; init; }

    internal WaitingForwards? Forwards { get; init; }

    internal SystemMail Mail { get; init; } = SystemMail.Plain;

    internal string HostName => hostName;

    /// <param name="copies">Copies of one message.</param>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    internal async ValueTask<SpoolPlan> WriteAsync(ReportedAction action, IReadOnlyList<ReportedCopy> copies)
    {
        var report = await DraftAsync(action, copies);
        Count(action, report);
        return report;
    }

    /// <summary>Returns the webhook events for remote copies of one message.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    internal async ValueTask<IEnumerable<StoreOperation>> EventsAsync(EventKinds kind, List<ReportedCopy> copies)
    {
        ReadOnlyMemory<byte> head = default;
        if (copies.Count > 0)
        {
            var message = await MessageAsync(copies[0].Row, ReturnedOctetsMax);
            head = message.Octets;
        }

        return MailEvents.Of(kind, copies, MessageIdText.FromMessage(head.Span), time.GetUtcNow());
    }

    internal void Count(ReportedAction action, SpoolPlan report)
    {
        if (!report.Bodies.IsEmpty)
        {
            metrics.Reported(action);
        }
    }

    /// <summary>Creates a DSN without counting it in the metrics, because another node's commit may win.</summary>
    /// <inheritdoc cref="WriteAsync"/>
    /// <param name="outlivesTenant">
    /// The copies' tenant is being erased. The DSN counts against it, but is in the host's queue.
    /// </param>
    internal async ValueTask<SpoolPlan> DraftAsync(
        ReportedAction action, IReadOnlyList<ReportedCopy> copies, bool outlivesTenant = false)
    {
        // An archive copy shares its body with the other copies, so it can fail together with them.
        copies = [.. copies.Where(static copy => !copy.Row.IsArchiveCopy)];
        if (copies.Count == 0)
        {
            return SpoolPlan.None;
        }

        var first = copies[0].Row;
        if (first.Traits.HasFlag(MessageTraits.Junk)
            && action is (ReportedAction.Delivered or ReportedAction.Expanded))
        {
            // The sender of junk is usually forged, and a spammer must not learn that the address is live.
            return SpoolPlan.None;
        }

        var now = time.GetUtcNow();
        var due = ReportPolicy.Due(first.Envelope.Sender, copies.Select(copy => Recipient(copy, action, now)));
        if (due.IsEmpty || first.Envelope.Origin is { MayBeAnswered: false })
        {
            return SpoolPlan.None;
        }

        var origin = await OriginOfReportAsync(first, action);
        var tenant = first.Remote?.Queue.Tenant ?? origin.Tenant;
        if (outlivesTenant)
        {
            origin = MailOrigin.Generated(OriginKind.Report, origin.Tenant, default);
            tenant = default;
        }

        if (await FindDsnRecipientAsync(first, action, tenant) is not RecipientVerdict.Local to)
        {
            // If the sender's address is undeliverable, the DSN is dropped (RFC 5321 §6.1).
            OutboundLog.NoReport(_log, first.Envelope.Sender, "that address accepts no mail");
            return SpoolPlan.None;
        }

        var body = bodies.NextId();
        var report = await ReportAsync(first, to, due, body, now);

        // A DSN quotes the header, so it needs the same protection as the message (RFC 8689 §5).
        var marks = first.Remote?.Marks ?? SpoolMarks.None;
        return MailOf(report, body, to, now, origin, marks & SpoolMarks.RequiresTls);
    }

    /// <summary>
    /// Creates an out-of-office reply from the null sender. Nothing is created if the user is suspended or the sender
    /// is undeliverable.
    /// </summary>
    /// <param name="header">Header of the message that is answered.</param>
    /// <param name="address">The address that the message was sent to.</param>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    internal async ValueTask<SpoolPlan> AnswerAsync(
        AutoReply reply, MailboxId mailbox, ReadOnlyMemory<byte> header, string sender, string address,
        DateTimeOffset now)
    {
        AccountRecord? account;
        if (Owners is null)
        {
            account = await routes.Directory.FindLoginAsync(address, CancellationToken.None);
        }
        else
        {
            account = await Owners.FindAsync(mailbox);
        }

        if (account is null)
        {
            return SpoolPlan.None;
        }

        // The message may have come through somebody's forwarding, or through an alias of another tenant.
        var user = new SaslIdentity(account.Id, account.Tenant, account.Address);
        var isOwnAddress = await routes.IsOwnAsync(address, user, CancellationToken.None);
        var from = isOwnAddress ? address : user.Address;
        var persons = ActingPersons.None;
        if (Owners is not null)
        {
            persons = await Owners.FindPersonsAsync(Acting.PersonsOf(reply.SetBy), user.Tenant);
        }

        return await ComposeAsync(
            sender, user, from, now,
            body => AutomaticReply.Write(Mail.LanguageOf(account), reply, header.Span, sender, from, body, now),
            persons);
    }

    /// <summary>Like <see cref="AnswerAsync"/>, for any automatic message on behalf of a user.</summary>
    /// <param name="from">The address in From, which must be one that the user may send from.</param>
    /// <param name="isTenants">
    /// True if the tenant's or the host's script sends it. It then counts against the tenant.
    /// </param>
    internal async ValueTask<SpoolPlan> ComposeAsync(
        string recipient, SaslIdentity user, string from, DateTimeOffset now, Func<BodyId, WrittenMessage> write,
        ActingPersons persons, bool isTenants = false)
    {
        if (await routes.IsSuspendedAsync(user.Address, CancellationToken.None))
        {
            return SpoolPlan.None;
        }

        bool maySend;
        if (isTenants)
        {
            maySend = !await routes.IsLockedAsync(user);
        }
        else
        {
            maySend = await routes.MaySendAsync(user, persons.State);
        }

        if (!maySend)
        {
            return SpoolPlan.None;
        }

        if (await routes.FromTenantAsync(recipient, user.Tenant, [from, user.Address]) is not RecipientVerdict.Local to)
        {
            return SpoolPlan.None;
        }

        var body = bodies.NextId();
        var mail = write(body);
        var origin = MailOrigin.Generated(OriginKind.Reply, user.Tenant, isTenants ? default : user.Account)
            with { Persons = persons.Present };
        if (mail.Octets.Length > BodyLayout.HeadOctetsMax)
        {
            return SpoolPlan.None;
        }

        return MailOf(mail, body, to, now, origin, user: user.Address);
    }

    /// <summary>Resolves where a DSN for the row goes. That is usually its envelope sender.</summary>
    private async ValueTask<RecipientVerdict> FindDsnRecipientAsync(
        SpoolRow row, ReportedAction action, TenantId tenant)
    {
        var envelope = row.Envelope;

        // A DSN quotes the message, so a restricted group gets it only if it admits that message's writer.
        var writer = ProvedSender.Of(envelope.Origin);
        RecipientVerdict verdict;
        if (envelope.Origin is { Kind: OriginKind.User, OwnsSender: false })
        {
            // A user who names a sender in another tenant must not get round that sender's block list with a DSN.
            verdict = await routes.FromTenantAsync(envelope.Sender, tenant, [envelope.AuthenticatedUser ?? ""], writer);
        }
        else
        {
            verdict = await routes.ToSenderAsync(envelope.Sender, tenant, envelope.Origin, writer);
        }

        if (action != ReportedAction.Failed)
        {
            return verdict;
        }

        if (verdict is RecipientVerdict.Disabled or RecipientVerdict.Refused && envelope.AuthenticatedUser is { } user)
        {
            // Mail that expires during a suspension, or was sent as a closed group, must not vanish without a bounce.
            verdict = await routes.MailboxOfAsync(user, CancellationToken.None);
        }

        if (envelope.Origin is { Kind: OriginKind.Host })
        {
            verdict = await ForLocalProgramAsync(row, verdict);
        }

        return verdict;
    }

    /// <summary>
    /// The postmaster gets the bounces of programs that call sendmail as a user without a mailbox, such as www-data, or
    /// under the bare name of their machine.
    /// </summary>
    private async ValueTask<RecipientVerdict> ForLocalProgramAsync(SpoolRow row, RecipientVerdict sender)
    {
        var isBare = sender is RecipientVerdict.Local { Elsewhere: [var far] } && !far.Queue.Domain.Contains('.');
        if (sender is RecipientVerdict.Local && !isBare)
        {
            return sender;
        }

        var message = await MessageAsync(row, ReturnedOctetsMin);
        var isFromSendmail = message.Octets.Span.IndexOf(Encoding.ASCII.GetBytes(SendmailMark)) >= 0;
        if (!isFromSendmail)
        {
            return sender;
        }

        var domain = isBare ? null : RecipientRoutes.PathOf(row.Envelope.Sender)?.Domain;
        return await routes.Directory.ResolveAsync(
            AddressName.Postmaster, domain, ProvedSender.Nobody, CancellationToken.None);
    }

    private async ValueTask<WrittenMessage> ReportAsync(
        SpoolRow row, RecipientVerdict.Local to, ImmutableArray<ReportedRecipient> due, BodyId body, DateTimeOffset now)
    {
        AccountRecord? reader = null;
        if (Owners is not null && to.Mailboxes is [var mailbox, ..])
        {
            reader = await Owners.FindAsync(mailbox);
        }

        // A sender at another server is no user of this host, and gets the plain English text.
        var mail = reader is null ? SystemMail.Plain : Mail;
        var language = mail.LanguageOf(reader);
        var message = await MessageAsync(row, ReturnedOctetsMax);
        var report = DeliveryReport.Write(mail, language, message, due, body, now);
        if (report.Octets.Length <= BodyLayout.HeadOctetsMax)
        {
            return report;
        }

        var cut = await MessageAsync(row, ReturnedOctetsMin);
        report = DeliveryReport.Write(mail, language, cut, due, body, now);
        if (report.Octets.Length <= BodyLayout.HeadOctetsMax)
        {
            return report;
        }

        // An encoded translation for many recipients can be too large by itself, so this one is in English.
        return DeliveryReport.Write(cut, due, body, now);
    }

    /// <summary>A DSN counts against the user or tenant that has received, forwarded or sent the copy.</summary>
    private async ValueTask<MailOrigin> OriginOfReportAsync(SpoolRow row, ReportedAction action)
    {
        var (tenant, user) = await FindResponsibleAsync(row);

        // A user who names somebody else as the sender has chosen who gets the DSN, and it carries that user's text.
        // So it counts against that user, unless it is a bounce for which another user is responsible.
        var isBounceOfUser = user != default && action == ReportedAction.Failed;
        if (row.Envelope.Origin is { Kind: OriginKind.User, OwnsSender: false } submitter && !isBounceOfUser)
        {
            return MailOrigin.Generated(OriginKind.Report, submitter.Tenant, submitter.User);
        }

        return MailOrigin.Generated(OriginKind.Report, tenant, user);
    }

    /// <returns>The user is 0 if only a tenant is known.</returns>
    private async ValueTask<(TenantId Tenant, AccountId User)> FindResponsibleAsync(SpoolRow row)
    {
        switch (row.Remote)
        {
            case { Clearance.Route: var route } when route.Tenant != default:
                return (route.Tenant, route.User);
            case { Clearance.Charge: var charge } when charge.Tenant != default:
                return (charge.Tenant, charge.User);
            case { } remote:
                return (remote.Queue.Tenant, User: default);
        }

        // The row is for a local recipient.
        if (Owners is not null && row.Mailbox != default && await Owners.FindAsync(row.Mailbox) is { } owner)
        {
            return (owner.Tenant, owner.Id);
        }

        var tenant = await routes.TenantOfAsync(row.Envelope.Recipient, CancellationToken.None);
        return (tenant, User: default);
    }

    private ReportedRecipient Recipient(ReportedCopy copy, ReportedAction action, DateTimeOffset now)
    {
        var row = copy.Row;
        var original = copy.DsnOptions.OriginalRecipient;

        var address = row.Envelope.Recipient;
        if (row.Remote is { ForwardedBy: not null } && original?.Split(';', 2) is [_, var originalAddress])
        {
            // A user's forwarding target is confidential (RFC 3464 §4.2).
            address = originalAddress;
        }

        return new(address, action, copy.Reply, copy.DsnOptions.Notify)
        {
            OriginalRecipient = original,
            Host = copy.Host.Length > 0 ? copy.Host : null,
            LastAttempt = now,
            TriedUntil = action == ReportedAction.Delayed ? row.Queued + options.Lifetime : null,
        };
    }

    private async ValueTask<ReportedMessage> MessageAsync(SpoolRow row, int octetsMax)
    {
        // Only the header of a large message is returned, and that must not wait for the body's object.
        var readable = bodies.MayBeObject(row.Octets) ? ISealedBodies.InlineOctets : row.Octets;
        var octets = new byte[Math.Min(readable, octetsMax)];
        var length = await ReadOrNothingAsync(row.Body, octets);
        var envelope = row.Envelope;
        return new(
            hostName, row.Body.Value.ToString("X", CultureInfo.InvariantCulture), envelope.Sender, row.Queued,
            octets.AsMemory(0, length), length == row.Octets)
        {
            Return = envelope.Wishes.Return,
            EnvelopeId = envelope.Wishes.EnvelopeId,
            IsSmtpUtf8 = envelope.SmtpUtf8,
            RequiresTls = row.Remote is { } remote && (remote.Marks & SpoolMarks.RequiresTls) != 0,
        };
    }

    /// <summary>
    /// Reads the body, or returns 0 if the store has lost it. Otherwise its row could never be bounced and would never
    /// expire.
    /// </summary>
    private async ValueTask<int> ReadOrNothingAsync(BodyId body, byte[] octets)
    {
        try
        {
            return await bodies.ReadAsync(body, 0, octets, CancellationToken.None);
        }
        catch (StoreUnavailableException failure)
        {
            if (!failure.IsBodyLost() && await bodies.ExistsAsync(body, CancellationToken.None))
            {
                throw;
            }

            return 0;
        }
    }

    /// <inheritdoc cref="MailPlanner.PlanOwn"/>
    internal SpoolPlan MailOf(
        WrittenMessage mail, BodyId body, RecipientVerdict.Local to, DateTimeOffset now, MailOrigin origin,
        SpoolMarks marks = SpoolMarks.None, string? user = null)
    {
        var plan = MailPlanner.PlanOwn(spool, mail, body, to, now, origin, marks, user);
        return plan with { Rows = Forwards?.Defer(plan.Rows, to) ?? plan.Rows };
    }
}
