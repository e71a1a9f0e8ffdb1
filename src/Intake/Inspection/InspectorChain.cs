using System.Collections.Immutable;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Sieve;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Timing;
using MailCluster.Intake.JunkControl;
using MailCluster.Messages;
using MailCluster.Remote.Dns;
using MailCluster.Shared.Smtp;

namespace MailCluster.Intake.Inspection;

/// <summary>The combined result of all inspectors for one message.</summary>
/// <param name="Envelope">The envelope to commit; null if the message must not be committed.</param>
/// <param name="Verdict">The result for the client if there is no envelope. A discarded message has Committed.</param>
/// <param name="Refusal">The reply to send if the verdict is <see cref="AcceptVerdict.Refused"/>.</param>
internal readonly record struct InspectionOutcome(
    SmtpTransaction? Envelope, AcceptVerdict Verdict = default, SmtpReply? Refusal = null)
{
    /// <summary>The message with the inspectors' findings. Null if no inspector has run.</summary>
    public ArrivedMessage? Inspected { get; init; }
}

/// <summary>Step 2 of accepting mail: runs the inspectors. Each one sees the changes of the earlier ones.</summary>
internal sealed class InspectorChain(
    RecipientRoutes routes, RecipientResolver resolver, IncomingPolicy policy, FeedbackEdge feedback, ClientNames names,
    DeliveryFilters filters, IBodyStore bodies, TimeProvider time, ILogger<MailIntake> log)
{
    /// <summary>The reply if an inspector has failed or has run out of time.</summary>
    public static readonly SmtpReply NotChecked = new(451, "4.7.1", "Message could not be checked, try again later");

    /// <summary>
    /// Clients wait 10 minutes for the final reply (RFC 5321 §4.5.3.2.6). This leaves half of that for the commit.
    /// </summary>
    private static readonly TimeSpan TimeMax = TimeSpan.FromMinutes(5);

    private static readonly SmtpReply HeaderOutOfReach = new(552, "5.3.4", "Header is too big to be checked");

    /// <summary>All inspectors, in order. A row gets the message and the inspectors that it has so far.</summary>
    private readonly Func<Arrival, ImmutableArray<IMessageInspector>, ImmutableArray<IMessageInspector>>[] _table =
    [
        (mail, _) => mail.Envelope.User is not null && (MayLeaveTenant(mail, filters) || mail.Client.NeedsOwnAddresses)
            ? [new AuthorInspector(routes, mail.Client.Sending!, mail.Client.NeedsOwnAddresses)] : [],
        (mail, _) => mail.Client.Inspectors,
        (mail, _) => mail.Envelope.User is { } user && SharedSenderInspector.AppliesTo(mail.Body.Head.Span, user)
            ? [new SharedSenderInspector(routes, mail.Client.Sending!)] : [],
        (mail, _) => ReturnInspector.AppliesTo(mail.Envelope) ? [new ReturnInspector(routes)] : [],
        (mail, _) => mail.Envelope.User is null && feedback.Reader is { } reader
            && ReportInspector.AppliesTo(mail.Envelope) ? [reader] : [],
        (mail, _) => mail is { HasInvitation: true, Envelope.User: not null } ? [new InvitationAuthor(routes)] : [],
        (mail, _) => mail.IsUntrusted && policy.Classifier is { } classifier ? [classifier] : [],

        // Only an inspector can mark junk that a known correspondent would undo.
        (mail, earlier) => mail.Client.Checks is not null || earlier is [.., ClassifierInspector]
            || (mail.IsUntrusted && !earlier.IsEmpty && policy.Correspondents is not null) ? [policy.Sorter] : [],
    ];

    public ValueTask<InspectionOutcome> InspectAsync(Arrival mail)
    {
        ImmutableArray<IMessageInspector> inspectors = [];
        foreach (var row in _table)
        {
            inspectors = inspectors.AddRange(row(mail, inspectors));
        }

        return inspectors.IsEmpty ? new(new InspectionOutcome(mail.Envelope)) : InspectAsync(mail, inspectors);
    }

    /// <summary>
    /// Returns whether the user's sender addresses must be checked. They need not be if the message can only end in
    /// mailboxes of the same tenant, which saves parsing its header.
    /// </summary>
    private static bool MayLeaveTenant(Arrival mail, DeliveryFilters filters)
    {
        var mayLeave = mail.Client.Sending!.ChangesTenant || !mail.Client.Inspectors.IsEmpty;
        mail.Client.Sending.ChangesTenant = false;
        foreach (var to in mail.Envelope.Recipients)
        {
            mayLeave |= !to.Elsewhere.IsEmpty || filters.MayFilter(to.Mailboxes);
        }

        return mayLeave;
    }

    private async ValueTask<InspectionOutcome> InspectAsync(Arrival mail, ImmutableArray<IMessageInspector> inspectors)
    {
        var (client, envelope, body) = (mail.Client, mail.Envelope, mail.Body);
        var message = new ArrivedMessage(mail, envelope, body.Octets(bodies))
        {
            ResolveAsync = to => resolver.RouteAsync(
                client.PartyOf(envelope.User) with { IsFilter = true }, envelope.From, to, body.StoredOctets),
            FindClientNameAsync = () => client.Name ??= names.FindAsync(client.Endpoint.Address),
        };
        var outcome = await RunAsync(inspectors, body, message);
        feedback.Count(message, outcome, body.Head.Span);
        return outcome with { Inspected = message };
    }

    private async ValueTask<InspectionOutcome> RunAsync(
        ImmutableArray<IMessageInspector> inspectors, BodySpool body, ArrivedMessage message)
    {
        using var wait = CommandWaits.Begin(WaitKind.Filter);
        using var deadline = new CancellationTokenSource(TimeMax, time);
        try
        {
            foreach (var inspector in inspectors)
            {
                switch (await inspector.InspectAsync(message, deadline.Token).ConfigureAwait(false))
                {
                    case InspectionVerdict.Refuse refuse:
                        return new(null, AcceptVerdict.Refused, refuse.Reply);
                    case InspectionVerdict.Discard:
                        return new(null, AcceptVerdict.Committed);
                    case InspectionVerdict.Pass pass:
                        var envelope = Changed(message.Envelope, pass);
                        if (envelope.Recipients.IsEmpty)
                        {
                            return envelope.Refused is [.., var last]
                                ? new(null, AcceptVerdict.Refused, last.Reply) : new(null, AcceptVerdict.Committed);
                        }

                        await message.NewBody.EndAsync().ConfigureAwait(false);
                        if (!TryChange(body, pass))
                        {
                            return new(null, AcceptVerdict.Refused, HeaderOutOfReach);
                        }

                        message.Findings.JunkReason ??= pass.IsJunk ? "a filter marked it as junk" : null;
                        message = message with { Envelope = envelope, Octets = body.Octets(bodies) };
                        break;
                }
            }

            return new(message.Envelope);
        }
        catch (StoreUnavailableException e)
        {
            MessagesLog.StoreUnavailable(log, e.Message);
            return new(null, AcceptVerdict.Unavailable);
        }
        catch (OperationCanceledException) when (deadline.IsCancellationRequested)
        {
            return new(null, AcceptVerdict.Refused, NotChecked);
        }
    }

    private static SmtpTransaction Changed(SmtpTransaction envelope, InspectionVerdict.Pass pass)
    {
        var gone = pass.WithoutRecipients.Concat(pass.RefusedRecipients.Select(static refused => refused.Place))
            .ToHashSet();
        return gone.Count == 0 && pass.AddedRecipients.IsEmpty && pass.Sender is null ? envelope : envelope with
        {
            From = pass.Sender ?? envelope.From,
            Recipients =
                [.. envelope.Recipients.Where((_, index) => !gone.Contains(index)), .. pass.AddedRecipients],
            Refused =
            [
                .. envelope.Refused,
                .. pass.RefusedRecipients.Select(
                    refused => new RefusedRecipient(envelope.Recipients[refused.Place], refused.Reply)),
            ],
        };
    }

    private static bool TryChange(BodySpool body, InspectionVerdict.Pass pass)
    {
        body.IsJunk |= pass.IsJunk;
        if (pass.Sender is { } sender)
        {
            body.ChangeSender(sender);
        }

        return (pass.Fields.IsEmpty && pass.Changes.IsEmpty) || body.Change(new HeaderEdit(pass.Fields, pass.Changes));
    }
}
