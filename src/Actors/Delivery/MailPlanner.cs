using System.Collections.Immutable;
using MailCluster.Actors.Outbound.Reports;
using MailCluster.Actors.Sieve;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Webhooks;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Wire;

namespace MailCluster.Actors.Delivery;

/// <summary>Step 3 of accepting mail: decides its copies, spool rows and charges. It commits nothing.</summary>
/// <remarks>The asynchronous methods throw <see cref="StoreUnavailableException"/>.</remarks>
internal sealed class MailPlanner(
    ISpoolStore store, ElsewhereRows? remote, DeliveryFeatures? features, TimeProvider time)
{
    /// <summary>Plans a message for which a client waits. The caller disposes of the plan's direct message.</summary>
    public async ValueTask<MailPlan> PlanAsync(AcceptedMessage received)
    {
        var message = (received.Traits & MessageTraits.Junk) != 0 ? received.WithoutUserForwards() : received;
        var plan = new MailPlan(message, message.Mailboxes());
        var command = new MailboxCommand.Deliver(
            message.Body, checked((uint)message.Octets), message.WireOctets, message.Traits);
        if (features is null)
        {
            return NeedsSpool(plan) ? plan : plan with { Direct = new(message.Content(), command) };
        }

        plan = plan with { IsHeld = await features.Held.MayContainAnyAsync(plan.Mailboxes) };
        if (!HasQueuedCopy(plan) && features.Filters.MayFilter(plan.Mailboxes))
        {
            plan = plan with { Filtered = await features.Filters.DecideAsync(message, command, plan.Mailboxes) };
            if (plan.Filtered?.Refusal is not null)
            {
                return plan;
            }
        }

        if (message.SharedSender is { CopiesSent: true } box && await features.Sent.PlanAsync(message, box) is { } row)
        {
            plan = plan with { Message = message with { ExtraRows = message.ExtraRows.Add(row) } };
        }

        plan = plan with { Archive = await features.Archive.PlanAsync(received) };
        command = plan.Filtered?.Filings is { } filings ? command with { Filings = filings } : command;
        return NeedsSpool(plan) ? plan
            : plan with { Direct = await features.Copies.PrepareAsync(message, command, plan.Mailboxes) };
    }

    /// <summary>Plans a message that joins another commit. The spool applies its scripts and fields later.</summary>
    public async ValueTask<MailPlan> PlanQueuedAsync(AcceptedMessage message) => new(message, message.Mailboxes())
    {
        Archive = message.IsCalendarOnly ? null : await features!.Archive.PlanAsync(message),
    };

    /// <summary>Turns plans with one origin into spool rows, and charges the remote ones to that origin.</summary>
    public async ValueTask<SpoolPlan> PlanRowsAsync(params MailPlan[] plans)
    {
        ImmutableArray<SpoolRow> rows = plans is [var only] ? RowsOf(only) : [.. plans.SelectMany(one => RowsOf(one))];
        var extra = plans.SelectMany(static one => one.Message.ExtraRows.AddRange(one.Archive?.Rows ?? []));
        return new([.. plans.Select(static one => one.Message.Content())], rows)
        {
            Extra = [.. extra.Select(static row => new StoreOperation.InsertSpool(row))],
            Charges = rows.Count(ElsewhereRows.IsOwn) is > 0 and var own && plans[0].Message.Origin is var origin
                ? await remote!.CountAsync(origin.User, origin.Tenant, own) : [],
        };
    }

    /// <summary>Returns the plan without the charges that the store has refused, and with their rows held.</summary>
    public async ValueTask<SpoolPlan> HoldAsync(SpoolPlan refused)
    {
        List<SpoolRow> rows = [];
        foreach (var copies in refused.Rows.GroupBy(static row => row.Body))
        {
            rows.AddRange(await remote!.HoldAsync([.. copies], refused.Charges));
        }

        return new(refused.Bodies, [.. rows]) { Extra = [.. refused.Extra, .. WebhookEvent.OfHeld(rows)] };
    }

    public ImmutableArray<SpoolRow> RowsOf(MailPlan plan)
    {
        var rows = LocalRows(plan.Message, plan.Mailboxes).AddRange(remote?.Of(plan.Message, time.GetUtcNow()) ?? []);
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
        ImmutableArray<SpoolRow> rows =
        [
            .. to.Mailboxes.Select(mailbox => Row(mailbox, mail.Recipient, null)),
            .. SharedCopy.Of([new(SmtpAddress.Read(mail.Recipient), []) { Elsewhere = to.Elsewhere }])
                .Select(far => Row(default, far.Target.Address, RemoteCopy.For(origin, far.Target, marks))),
        ];
        return new([new StoreOperation.InsertBody(body, mail.Octets, mail.Octets.Length, 0)], rows);

        SpoolRow Row(MailboxId mailbox, string recipient, RemoteCopy? remote) => new(
            spool.NextId(), mailbox, body, (uint)mail.Octets.Length, (uint)wire.Total(finish: true),
            new SpoolEnvelope("", recipient, mail.Body, mail.IsSmtpUtf8, user) { Origin = origin }, now, 0,
            DateTimeOffset.UnixEpoch, null, mail.IsSmtpUtf8 ? MessageTraits.Utf8Header : MessageTraits.None)
        {
            Remote = remote,
        };
    }

    /// <summary>If any copy has to wait in the spool, one write batch spools them all.</summary>
    private static bool HasQueuedCopy(in MailPlan plan) =>
        plan.IsHeld || plan.Message.GoesElsewhere || !plan.Message.ExtraRows.IsEmpty || plan.Archive?.Rows.Length > 0;

    /// <summary>The spool also applies a calendar part, on the node that owns the mailbox.</summary>
    private static bool NeedsSpool(in MailPlan plan) => HasQueuedCopy(plan) || plan.Filtered == FilterDecision.ToSpool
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
            var recipient = recipients[mailbox].First();
            rows.Add(new SpoolRow(
                store.NextId(),
                mailbox,
                message.Body,
                checked((uint)message.Octets),
                message.WireOctets,
                new SpoolEnvelope(
                    sender, TraceHeaders.AddressOf(recipient.Path), envelope.Body, envelope.SmtpUtf8,
                    envelope.User?.Address)
                {
                    Wishes = DsnOptionsOfCopy(envelope, recipient),
                    Others = OthersOf(recipients[mailbox].Select(to => new OtherRecipient(
                        TraceHeaders.AddressOf(to.Path), DsnOptionsOfCopy(envelope, to).Notify, to.OriginalRecipient)
                    {
                        AliasTarget = to.Expansion?.TaggedAddressOf(mailbox),
                    })),
                    Origin = message.Origin,
                    AliasTarget = recipient.Expansion?.TaggedAddressOf(mailbox),
                },
                now,
                0,
                // The row is due immediately, regardless of the clock on the node that owns the mailbox.
                DateTimeOffset.UnixEpoch,
                null,
                message.Traits | (envelope.RequiresTls ? MessageTraits.RequiresTls : MessageTraits.None)));
        }

        return rows.MoveToImmutable();
    }

    /// <summary>Returns <see cref="SpoolEnvelope.Others"/> for the copy that all these recipients share.</summary>
    public static OtherRecipient[]? OthersOf(IEnumerable<OtherRecipient> all) =>
        all.DistinctBy(static to => to.Address).Skip(1).ToArray() is [_, ..] and var others ? others : null;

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
        return dsnOptions.WantsSuccess && IsExpanded(recipient)
            ? dsnOptions with
            {
                Notify = dsnOptions.Notify == NotifyOn.Success ? NotifyOn.Never : dsnOptions.Notify & ~NotifyOn.Success,
            }
            : dsnOptions;
    }

    public static ReportWishes DsnOptionsOf(SmtpTransaction envelope, SmtpRecipient recipient) =>
        envelope.Return == ReturnedPart.Unsaid && envelope.EnvelopeId is null && recipient.Notify == NotifyOn.None
        && recipient.OriginalRecipient is null
            ? ReportWishes.None
            : new(recipient.Notify, recipient.OriginalRecipient, envelope.Return, envelope.EnvelopeId);
}
