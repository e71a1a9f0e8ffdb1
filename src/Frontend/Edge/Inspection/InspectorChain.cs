using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Frontend.Edge.Sessions;
using MailCluster.Messages;
using MailCluster.Shared.Smtp;

namespace MailCluster.Frontend.Edge.Inspection;

/// <summary>The combined result of all inspectors for one message.</summary>
/// <param name="Envelope">The envelope to commit; null if the message must not be committed.</param>
/// <param name="Verdict">The result for the client if there is no envelope. A discarded message has Committed.</param>
/// <param name="Refusal">The reply to send if the verdict is <see cref="AcceptVerdict.Refused"/>.</param>
internal readonly record struct InspectionOutcome(
    SmtpTransaction? Envelope, AcceptVerdict Verdict = default, SmtpReply? Refusal = null);

/// <summary>Runs the inspectors in order. Each one sees the changes made by the earlier ones.</summary>
internal static class InspectorChain
{
    /// <summary>
    /// Clients wait 10 minutes for the final reply (RFC 5321 §4.5.3.2.6). This leaves half of that for the commit.
    /// </summary>
    private static readonly TimeSpan TimeMax = TimeSpan.FromMinutes(5);

    private static readonly SmtpReply TimeIsOver = new(451, "4.7.1", "Message could not be checked, try again later");

    private static readonly SmtpReply HeaderOutOfReach = new(552, "5.3.4", "Header is too big to be checked");

    public static async ValueTask<InspectionOutcome> InspectAsync(
        ImmutableArray<IMessageInspector> inspectors, EdgeServices services, BodySpool body, ArrivedMessage message)
    {
        using var time = new CancellationTokenSource(TimeMax, services.Time);
        try
        {
            foreach (var inspector in inspectors)
            {
                switch (await inspector.InspectAsync(message, time.Token).ConfigureAwait(false))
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
                        message = message with { Envelope = envelope, Octets = body.Octets(services.Bodies) };
                        break;
                }
            }

            return new(message.Envelope);
        }
        catch (StoreUnavailableException e)
        {
            MessagesLog.StoreUnavailable(services.Log, e.Message);
            return new(null, AcceptVerdict.Unavailable);
        }
        catch (OperationCanceledException) when (time.IsCancellationRequested)
        {
            return new(null, AcceptVerdict.Refused, TimeIsOver);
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
