using MailCluster.Actors.Tracing;
using MailCluster.Intake.Inspection;
using MailCluster.Shared;
using MailCluster.Shared.Diagnosis.MessageTrace;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Tracing;

namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>Tells the message trace which senders, recipients and messages an SMTP session refuses, and why.</summary>
internal sealed class RefusalTrace(ITransactionTurns turns, SmtpSession session, MailTrace trace)
{
    /// <summary>The message that the inspectors have refused or discarded in this transaction.</summary>
    private BodyId _rejected;

    /// <summary>The transaction whose body is being received, or was received last.</summary>
    public SmtpTransaction? Transaction { private get; set; }

    /// <summary>
    /// Call it after each step, so that a refusal is traced even if the client leaves during a tarpit.
    /// </summary>
    /// <param name="known">The number of effects from earlier steps, which are skipped.</param>
    public void Note(List<SmtpEffect> effects, int known)
    {
        if (session.CommandName == "MAIL")
        {
            Transaction = null;
            _rejected = default;
        }

        for (var i = known; i < effects.Count; i++)
        {
            if (effects[i] is SmtpEffect.Reply { Value: { IsError: true } reply })
            {
                Refused(reply);
                return;
            }
        }
    }

    /// <summary>Traces the recipients that a filter rejected or removed from an accepted message.</summary>
    /// <param name="accepted">The envelope after the filters, or null if they discarded the message.</param>
    public void Note(SmtpTransaction? accepted, BodyId message, bool isReport)
    {
        if (Transaction is not { } received || ReferenceEquals(received, accepted))
        {
            return;
        }

        HashSet<SmtpPath> explained = [];
        if (accepted is not null)
        {
            explained.UnionWith(accepted.Recipients.Select(static to => to.Path));
            foreach (var refused in accepted.Refused)
            {
                explained.Add(refused.Recipient.Path);
                Add(refused.Reply, accepted.From, refused.Recipient.Path, message);
            }
        }

        var byMilter = accepted is null ? "discarded by a milter" : "removed from the recipients by a milter";
        foreach (var gone in received.Recipients.Where(to => !explained.Contains(to.Path)))
        {
            var reason = isReport && ReportInspector.IsReportAddress(gone) ? DeliveryOutcomes.Report : byMilter;
            trace.Add(new TraceEvent(
                default, TraceKind.Removed, message,
                Source: EdgeText.Of(turns.Remote.Address),
                Sender: TraceHeaders.AddressOf(received.From),
                Recipient: TraceHeaders.AddressOf(gone.Path),
                User: session.User?.Address ?? "",
                Reason: reason));
        }
    }

    /// <summary>Makes a refused or discarded message searchable by its queue id and Message-ID.</summary>
    public void NoteRejected(BodyId message, ReadOnlySpan<byte> head)
    {
        _rejected = message;
        if (MessageIdText.FromMessage(head) is { Length: > 0 } id)
        {
            trace.Add(new TraceEvent(
                default, TraceKind.MessageId, message, Source: EdgeText.Of(turns.Remote.Address),
                Reason: id));
        }
    }

    private void Refused(SmtpReply reply)
    {
        switch (session.CommandName)
        {
            case "MAIL" when session.Sender is { } sender:
                Add(reply, sender, recipient: null);
                break;
            case "RCPT" when session.Recipient is { } recipient:
                Add(reply, session.Sender ?? SmtpPath.Null, recipient);
                break;
            case "DATA" or "BDAT" when Transaction is { } transaction:
                Transaction = null;
                foreach (var recipient in transaction.Recipients)
                {
                    Add(reply, transaction.From, recipient.Path, _rejected);
                }

                _rejected = default;
                break;
        }
    }

    private void Add(SmtpReply reply, SmtpPath sender, SmtpPath? recipient, BodyId message = default) =>
        trace.Add(new TraceEvent(
            default, TraceKind.Refused, message,
            Source: EdgeText.Of(turns.Remote.Address),
            Sender: TraceHeaders.AddressOf(sender),
            Recipient: recipient is null ? "" : TraceHeaders.AddressOf(recipient),
            User: session.User?.Address ?? "",
            Reason: reply.FirstLine));
}
