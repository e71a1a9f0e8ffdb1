using System.Collections.Immutable;
using MailCluster.Actors.Outbound.Reports;
using MailCluster.Actors.Sieve;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Wire;

namespace MailCluster.Actors.Delivery;

/// <summary>Step 3 of accepting mail: decides its copies, spool rows and charges. It commits nothing.</summary>
/// <remarks>The asynchronous methods throw <see cref="StoreUnavailableException"/>.</remarks>
/// <param name="features">Null only after the public constructor of <see cref="Spool"/>, which no node uses.</param>
internal sealed class MailPlanner(
    ISpoolStore store, ElsewhereRows? remote, DeliveryFeatures? features, TimeProvider time)
{
    /// <summary>Plans a message for which a client waits. The caller disposes of the plan's direct message.</summary>
    public async ValueTask<MailPlan> PlanAsync(AcceptedMessage received)
    {
        // A user's forwarding does not apply to junk, which stays in that user's mailbox.
        var isJunk = (received.Traits & MessageTraits.Junk) != 0;
        var message = isJunk ? received.WithoutUserForwards() : received;
        var plan = new MailPlan(message, message.Mailboxes());
        var command = new MailboxCommand.Deliver(
            message.Body, checked((uint)message.Octets), message.WireOctets, message.Traits);
        if (features is null)
        {
            return NeedsSpool(plan) ? plan : plan with { Direct = new(message.Content(), command) };
        }

        plan = plan with { IsHeld = await features.Held.MayContainAnyAsync(plan.Mailboxes) };

        // The scripts run now only if a direct delivery is still possible. Otherwise the spool runs them.
        if (!HasQueuedCopy(plan) && features.Filters.MayFilter(plan.Mailboxes))
        {
            plan = plan with { Filtered = await features.Filters.DecideAsync(message, command, plan.Mailboxes) };
            if (plan.Filtered?.Refusal is not null)
            {
                return plan;
            }
        }

        if (message.SharedSender is { CopiesSent: true } sharedMailbox)
        {
            var sentCopy = await features.Sent.PlanAsync(message, sharedMailbox);
            if (sentCopy is not null)
            {
                plan = plan with { Message = message with { ExtraRows = message.ExtraRows.Add(sentCopy) } };
            }
        }

        plan = plan with { Archive = await features.Archive.PlanAsync(received) };
        if (NeedsSpool(plan))
        {
            return plan;
        }

        if (plan.Filtered?.Filings is { } filings)
        {
            command = command with { Filings = filings };
        }

        return plan with { Direct = await features.Copies.PrepareAsync(message, command, plan.Mailboxes) };
    }

    /// <summary>Plans a message that joins another commit. The spool applies its scripts and fields later.</summary>
    public async ValueTask<MailPlan> PlanQueuedAsync(AcceptedMessage message)
    {
        var plan = new MailPlan(message, message.Mailboxes());
        if (message.IsCalendarOnly)
        {
            return plan;
        }

        return plan with { Archive = await features!.Archive.PlanAsync(message) };
    }

    /// <summary>Turns plans with one origin into spool rows, and charges the remote ones to that origin.</summary>
    public async ValueTask<SpoolPlan> PlanRowsAsync(params MailPlan[] plans)
    {
        ImmutableArray<SpoolRow> rows = plans is [var only] ? RowsOf(only) : [.. plans.SelectMany(one => RowsOf(one))];
        ImmutableArray<StoreOperation> bodies = [.. plans.Select(static one => one.Message.Content())];
        var extraRows = plans.SelectMany(static one => one.Message.ExtraRows.AddRange(one.Archive?.Rows ?? []));
        ImmutableArray<StoreOperation> extra = [.. extraRows.Select(static row => new StoreOperation.InsertSpool(row))];

        // A charge counts remote recipients against the sending limits of the user who has submitted the message.
        ImmutableArray<StoreOperation> charges = [];
        var chargedRecipients = rows.Count(ElsewhereRows.IsOwn);
        if (chargedRecipients > 0)
        {
            var origin = plans[0].Message.Origin;
            charges = await remote!.CountAsync(origin.User, origin.Tenant, chargedRecipients);
        }

        return new(bodies, rows) { Extra = extra, Charges = charges };
    }

    /// <summary>Returns the plan without the charges that the store has refused, and with their rows held.</summary>
    public async ValueTask<SpoolPlan> HoldAsync(SpoolPlan refused)
    {
        List<SpoolRow> rows = [];
        foreach (var copies in refused.Rows.GroupBy(static row => row.Body))
        {
            rows.AddRange(await remote!.HoldAsync([.. copies], refused.Charges));
        }

        return new(refused.Bodies, [.. rows]) { Extra = [.. refused.Extra, .. MailEvents.OfHeld(rows)] };
    }

    /// <summary>Returns one spool row for each of the plan's mailboxes, followed by the remote rows.</summary>
    public ImmutableArray<SpoolRow> RowsOf(MailPlan plan)
    {
        var localRows = LocalRows(plan.Message, plan.Mailboxes);
        var remoteRows = remote?.Of(plan.Message, time.GetUtcNow()) ?? [];
        var rows = localRows.AddRange(remoteRows);
        return features?.Forwards.Defer(rows, plan.Message.Envelope.Recipients) ?? rows;
    }

    /// <summary>Plans mail that the node has written. It has the null sender, so that it is never answered.</summary>
    /// <param name="user">The address for which an automatic reply is sent; its suspension stops the reply.</param>
    public static SpoolPlan PlanOwn(
        ISpoolStore spool, WrittenMessage mail, BodyId body, RecipientVerdict.Local to, DateTimeOffset now,
        MailOrigin origin, SpoolMarks marks, string? user)
    {
        var wire = default(WireOctetCounter);
        wire.Add(mail.Octets);
        SmtpRecipient recipient = new(SmtpAddress.Read(mail.Recipient), []) { Elsewhere = to.Elsewhere };
        ImmutableArray<SpoolRow> rows =
        [
            .. to.Mailboxes.Select(mailbox => Row(mailbox, mail.Recipient, remote: null)),
            .. SharedCopy.Of([recipient])
                .Select(far => Row(mailbox: default, far.Target.Address, RemoteCopy.For(origin, far.Target, marks))),
        ];
        return new([new StoreOperation.InsertBody(body, mail.Octets, mail.Octets.Length, Chunks: 0)], rows);

        SpoolRow Row(MailboxId mailbox, string address, RemoteCopy? remote) => new(
            spool.NextId(),
            mailbox,
            body,
            (uint)mail.Octets.Length,
            (uint)wire.Total(finish: true),
            new SpoolEnvelope(Sender: "", address, mail.Body, mail.IsSmtpUtf8, user) { Origin = origin },
            Queued: now,
            Attempts: 0,
            NextAttempt: DateTimeOffset.UnixEpoch,
            LastError: null,
            mail.IsSmtpUtf8 ? MessageTraits.Utf8Header : MessageTraits.None)
        {
            Remote = remote,
        };
    }

    /// <summary>If any copy has to wait in the spool, one write batch spools them all.</summary>
    private static bool HasQueuedCopy(in MailPlan plan) =>
        plan.IsHeld || plan.Message.GoesElsewhere || !plan.Message.ExtraRows.IsEmpty || plan.Archive?.Rows.Length > 0;

    /// <summary>
    /// Besides queued copies, the spool takes a message whose script does more than file it, and one with a calendar
    /// part. Both are applied on the node that owns the mailbox.
    /// </summary>
    private static bool NeedsSpool(in MailPlan plan) =>
        HasQueuedCopy(plan)
        || plan.Filtered == FilterDecision.ToSpool
        || (plan.Message.Traits & MessageTraits.Scheduling) != 0;

    /// <summary>
    /// Creates one row per mailbox. If several recipients resolve to the same mailbox, the row names them all.
    /// </summary>
    private ImmutableArray<SpoolRow> LocalRows(AcceptedMessage message, ImmutableArray<MailboxId> mailboxes)
    {
        var envelope = message.Envelope;
        var sender = TraceHeaders.AddressOf(envelope.From);
        var now = time.GetUtcNow();
        var rows = ImmutableArray.CreateBuilder<SpoolRow>(mailboxes.Length);
        var recipients = envelope.Recipients
            .SelectMany(static to => to.Mailboxes, static (to, mailbox) => (To: to, Mailbox: mailbox))
            .ToLookup(static copy => copy.Mailbox, static copy => copy.To);
        foreach (var mailbox in mailboxes)
        {
            rows.Add(new SpoolRow(
                store.NextId(),
                mailbox,
                message.Body,
                checked((uint)message.Octets),
                message.WireOctets,
                EnvelopeOfCopy(message, sender, mailbox, recipients[mailbox]),
                Queued: now,
                Attempts: 0,
                // The row is due immediately, regardless of the clock on the node that owns the mailbox.
                NextAttempt: DateTimeOffset.UnixEpoch,
                LastError: null,
                message.Traits | (envelope.RequiresTls ? MessageTraits.RequiresTls : MessageTraits.None)));
        }

        return rows.MoveToImmutable();
    }

    /// <param name="recipients">The recipients that resolve to the mailbox. There is at least one.</param>
    private static SpoolEnvelope EnvelopeOfCopy(
        AcceptedMessage message, string sender, MailboxId mailbox, IEnumerable<SmtpRecipient> recipients)
    {
        var envelope = message.Envelope;
        var first = recipients.First();
        return new(sender, TraceHeaders.AddressOf(first.Path), envelope.Body, envelope.SmtpUtf8, envelope.User?.Address)
        {
            Wishes = DsnOptionsOfCopy(envelope, first),
            Others = OthersOf(recipients.Select(to => AsOtherRecipient(envelope, to, mailbox))),
            Origin = message.Origin,
            AliasTarget = first.Expansion?.TaggedAddressOf(mailbox),
        };
    }

    private static OtherRecipient AsOtherRecipient(SmtpTransaction envelope, SmtpRecipient to, MailboxId mailbox)
    {
        return new(TraceHeaders.AddressOf(to.Path), DsnOptionsOfCopy(envelope, to).Notify, to.OriginalRecipient)
        {
            AliasTarget = to.Expansion?.TaggedAddressOf(mailbox),
        };
    }

    /// <summary>Returns <see cref="SpoolEnvelope.Others"/> for the copy that all these recipients share.</summary>
    public static OtherRecipient[]? OthersOf(IEnumerable<OtherRecipient> all)
    {
        var others = all.DistinctBy(static to => to.Address).Skip(1).ToArray();
        return others.Length > 0 ? others : null;
    }

    /// <summary>Returns whether the recipient is an alias with more than one target.</summary>
    public static bool IsExpanded(SmtpRecipient recipient) =>
        recipient.Mailboxes.Length + recipient.Elsewhere.Length > 1;

    /// <summary>
    /// Returns the DSN options for one copy. The targets of an expanded alias do not report success, because the alias
    /// itself reports "expanded" (RFC 3461 §5.2.7.3 (c)).
    /// </summary>
    public static ReportWishes DsnOptionsOfCopy(SmtpTransaction envelope, SmtpRecipient recipient)
    {
        var dsnOptions = DsnOptionsOf(envelope, recipient);
        if (!dsnOptions.WantsSuccess || !IsExpanded(recipient))
        {
            return dsnOptions;
        }

        var notify = dsnOptions.Notify == NotifyOn.Success ? NotifyOn.Never : dsnOptions.Notify & ~NotifyOn.Success;
        return dsnOptions with { Notify = notify };
    }

    public static ReportWishes DsnOptionsOf(SmtpTransaction envelope, SmtpRecipient recipient)
    {
        var hasNoOptions = envelope.Return == ReturnedPart.Unsaid
            && envelope.EnvelopeId is null
            && recipient.Notify == NotifyOn.None
            && recipient.OriginalRecipient is null;
        if (hasNoOptions)
        {
            return ReportWishes.None;
        }

        return new(recipient.Notify, recipient.OriginalRecipient, envelope.Return, envelope.EnvelopeId);
    }
}
