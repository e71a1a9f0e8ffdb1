using System.Collections.Immutable;
using MailCluster.Actors.Diagnosis.Timing;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Sieve;
using MailCluster.Actors.Storage;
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

    /// <summary>The client is told that the message was accepted, but nothing is stored.</summary>
    public static InspectionOutcome Discarded => new(Envelope: null, AcceptVerdict.Committed);

    public static InspectionOutcome Refused(SmtpReply reply) => new(Envelope: null, AcceptVerdict.Refused, reply);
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

    public ValueTask<InspectionOutcome> InspectAsync(Arrival mail)
    {
        var inspectors = Choose(mail);
        if (inspectors.IsEmpty)
        {
            return new(new InspectionOutcome(mail.Envelope));
        }

        return InspectAsync(mail, inspectors);
    }

    /// <summary>Returns the inspectors that apply to a message, in the order in which they run.</summary>
    private ImmutableArray<IMessageInspector> Choose(Arrival mail)
    {
        var client = mail.Client;
        var user = mail.Envelope.User;
        ImmutableArray<IMessageInspector> chosen = [];

        // A user may send only with the user's own addresses.
        if (user is not null && (MayLeaveTenant(mail) || client.NeedsOwnAddresses))
        {
            chosen = chosen.Add(new AuthorInspector(routes, client.Sending!, client.NeedsOwnAddresses));
        }

        // The listener's sender checks and milters.
        chosen = chosen.AddRange(client.Listener.Inspectors);

        // A user may be sending as a shared mailbox.
        if (user is not null && SharedSenderInspector.AppliesTo(mail.Body.Head.Span, user))
        {
            chosen = chosen.Add(new SharedSenderInspector(routes, client.Sending!));
        }

        // An SRS address accepts only bounces.
        if (ReturnInspector.AppliesTo(mail.Envelope))
        {
            chosen = chosen.Add(new ReturnInspector(routes));
        }

        // Reports that other servers send to our report addresses are read here.
        if (user is null && feedback.Reader is { } reportReader && ReportInspector.AppliesTo(mail.Envelope))
        {
            chosen = chosen.Add(reportReader);
        }

        // A user's invitation changes calendars only if the user is its author.
        if (user is not null && mail.HasInvitation)
        {
            chosen = chosen.Add(new InvitationAuthor(routes));
        }

        if (mail.IsUntrusted && policy.Classifier is { } classifier)
        {
            chosen = chosen.Add(classifier);
        }

        if (NeedsSorter(mail, chosen))
        {
            chosen = chosen.Add(policy.Sorter);
        }

        return chosen;
    }

    /// <summary>Returns whether <see cref="JunkSorter"/> has anything to decide after the earlier inspectors.</summary>
    private bool NeedsSorter(Arrival mail, ImmutableArray<IMessageInspector> earlier)
    {
        var wasCheckedAtRcpt = mail.Client.Checks is not null;
        if (wasCheckedAtRcpt || earlier is [.., ClassifierInspector])
        {
            return true;
        }

        // The sender checks may forbid the forwards of a gateway's message.
        if (mail.Client.IsGateway && !earlier.IsEmpty)
        {
            return true;
        }

        // An earlier inspector may mark the message as junk. The sorter undoes that for users who know its author.
        return mail.IsUntrusted && !earlier.IsEmpty && policy.Correspondents is not null;
    }

    /// <summary>
    /// Returns whether the user's sender addresses must be checked. They need not be if the message can only end in
    /// mailboxes of the same tenant, which saves parsing its header. It resets ChangesTenant for the next message.
    /// </summary>
    private bool MayLeaveTenant(Arrival mail)
    {
        // One of the listener's milters may add a recipient.
        var mayLeave = mail.Client.Sending!.ChangesTenant || !mail.Client.Listener.Inspectors.IsEmpty;
        mail.Client.Sending.ChangesTenant = false;
        foreach (var to in mail.Envelope.Recipients)
        {
            // A Sieve script may redirect the message.
            mayLeave |= !to.Elsewhere.IsEmpty || filters.MayFilter(to.Mailboxes);
        }

        return mayLeave;
    }

    private async ValueTask<InspectionOutcome> InspectAsync(Arrival mail, ImmutableArray<IMessageInspector> inspectors)
    {
        var client = mail.Client;
        var envelope = mail.Envelope;
        var body = mail.Body;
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
                var verdict = await inspector.InspectAsync(message, deadline.Token).ConfigureAwait(false);
                switch (verdict)
                {
                    case InspectionVerdict.Refuse refuse:
                        return InspectionOutcome.Refused(refuse.Reply);
                    case InspectionVerdict.Discard:
                        return InspectionOutcome.Discarded;
                    case InspectionVerdict.Pass pass:
                        var envelope = Changed(message.Envelope, pass);
                        if (envelope.Recipients.IsEmpty)
                        {
                            return WithoutRecipients(envelope);
                        }

                        await message.NewBody.EndAsync().ConfigureAwait(false);
                        if (!TryChange(body, pass))
                        {
                            return InspectionOutcome.Refused(HeaderOutOfReach);
                        }

                        if (pass.IsJunk)
                        {
                            message.Findings.JunkReason ??= "a filter marked it as junk";
                        }

                        message = message with { Envelope = envelope, Octets = body.Octets(bodies) };
                        break;
                }
            }

            return new(message.Envelope);
        }
        catch (StoreUnavailableException e)
        {
            MessagesLog.StoreUnavailable(log, e.Message);
            return new(Envelope: null, AcceptVerdict.Unavailable);
        }
        catch (OperationCanceledException) when (deadline.IsCancellationRequested)
        {
            return InspectionOutcome.Refused(NotChecked);
        }
    }

    /// <summary>A message is refused if a recipient was, and discarded if all were only removed.</summary>
    private static InspectionOutcome WithoutRecipients(SmtpTransaction envelope) =>
        envelope.Refused is [.., var last] ? InspectionOutcome.Refused(last.Reply) : InspectionOutcome.Discarded;

    /// <summary>Applies an inspector's changes to the envelope. Without any, it returns the same instance.</summary>
    private static SmtpTransaction Changed(SmtpTransaction envelope, InspectionVerdict.Pass pass)
    {
        var refusedIndexes = pass.RefusedRecipients.Select(static refused => refused.Place);
        var gone = pass.WithoutRecipients.Concat(refusedIndexes).ToHashSet();
        if (gone.Count == 0 && pass.AddedRecipients.IsEmpty && pass.Sender is null)
        {
            return envelope;
        }

        var kept = envelope.Recipients.Where((_, index) => !gone.Contains(index));
        var newlyRefused = pass.RefusedRecipients
            .Select(refused => new RefusedRecipient(envelope.Recipients[refused.Place], refused.Reply));
        return envelope with
        {
            From = pass.Sender ?? envelope.From,
            Recipients = [.. kept, .. pass.AddedRecipients],
            Refused = [.. envelope.Refused, .. newlyRefused],
        };
    }

    /// <summary>Applies an inspector's changes to the header. Returns false if a field is out of reach.</summary>
    private static bool TryChange(BodySpool body, InspectionVerdict.Pass pass)
    {
        body.IsJunk |= pass.IsJunk;
        if (pass.Sender is { } sender)
        {
            body.ChangeSender(sender);
        }

        if (pass.Fields.IsEmpty && pass.Changes.IsEmpty)
        {
            return true;
        }

        return body.Change(new HeaderEdit(pass.Fields, pass.Changes));
    }
}
