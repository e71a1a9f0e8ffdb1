using System.Text.RegularExpressions;
using MailCluster.Actors.Feedback;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tracing;
using MailCluster.Messages.Reports;
using MailCluster.Shared;
using MailCluster.Shared.Diagnosis.MessageTrace;
using MailCluster.Shared.Text;
using MailCluster.Shared.Tracing;
using MailCluster.Storage.Stores.Outbound.Feedback;

namespace MailCluster.Intake.Inspection;

/// <summary>Counts complaints. The sender and the recipients come from the trace, never from the report.</summary>
internal sealed partial class ComplaintIntake(
    ReportOptions options, ComplaintStore complaints, TraceSearch trace, ReportMetrics metrics, TimeProvider time)
{
    /// <summary>The search for the copies of a reported message reads at most this many trace events.</summary>
    private const int EventsMax = 10_000;

    /// <summary>The search for a Message-ID reads the keys of the whole trace.</summary>
    private const int SearchesMax = 4;

    private int _searches;

    [GeneratedRegex(@"(?<=\sid )[0-9A-F]+")]
    private static partial Regex QueueId { get; }

    /// <param name="signer">The proved domain of a sender who may complain.</param>
    /// <returns>Why the complaint was not used, or null.</returns>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async Task<string?> FileAsync(Complaint complaint, string signer, CancellationToken cancellationToken)
    {
        var sent = await FindCopiesAsync(complaint, cancellationToken);
        var claimed = complaint.Recipients.Select(DomainName.FoldAddress).ToHashSet();
        var named = sent.FindAll(one => claimed.Contains(one.Recipient)
            || claimed.Contains(DomainName.FoldAddress(TraceForwarding.TargetOf(one.Event))));
        var copies = named is [] ? sent : named;
        if (copies is not [var copy, ..] || !copies.TrueForAll(copy.HasSenderOf)
            || await complaints.FindSenderAsync(copy.Sender, copy.Event.User, copy.Event.Time, cancellationToken)
                is not { } user)
        {
            return "The complaint is about no message that the trace shows as sent by a user.";
        }

        // A report may name all recipients that its sender has seen (RFC 5965 §3.3), but only one has complained.
        var recipient = CountRecipients(named) == 1 ? copy.Recipient : null;
        var complainant = recipient is not null ? ReportStore.HashOf(recipient)
            : options.ComplaintSigners.IsEmpty ? 0 : ReportStore.HashOf(signer, complaint.Identity);
        var counted = new CountedComplaint(
            copy.Event.Message, complaint.MessageId, signer, recipient, complainant,
            CountRecipients(sent.FindAll(copy.HasSenderOf)));
        var isNew = await complaints.AddAsync(user, counted, options.HoldAfter, time.GetUtcNow(), cancellationToken);
        metrics.Received(isNew ? "complaint" : "ignored");
        return null;
    }

    private static int CountRecipients(List<SentCopy> copies) => copies.DistinctBy(static one => one.Recipient).Count();

    /// <summary>
    /// Returns the copies that users have sent, oldest first. Queue ids can be guessed, so they only tell apart
    /// messages with the same Message-ID.
    /// </summary>
    private async Task<List<SentCopy>> FindCopiesAsync(Complaint complaint, CancellationToken cancellationToken)
    {
        var entries = await SearchAsync(
            new() { Kind = TraceKind.MessageId, MessageId = complaint.MessageId }, cancellationToken);
        entries.RemoveAll(static entry => MessageIdEntry.SubmitterOf(entry) is { Value: 0 });
        var ids = QueueId.Matches(complaint.Header).Select(static id => id.Value).ToHashSet();
        var senders = entries.OrderByDescending(IsQuoted).DistinctBy(static entry => entry.Message)
            .Take(TraceSearch.MessagesPerIdMax).ToDictionary(static entry => entry.Message, MessageIdEntry.SubmitterOf);
        var sent = senders.Count == 0 ? []
            : await SearchAsync(new() { Kind = TraceKind.Sent, Messages = [.. senders.Keys] }, cancellationToken);
        sent.RemoveAll(static one => one.User.Length == 0);
        sent.Reverse();
        return (sent.Exists(IsQuoted) ? sent.FindAll(IsQuoted) : sent)
            .ConvertAll(one => new SentCopy(one, senders[one.Message]));

        bool IsQuoted(TraceEvent one) => ids.Contains(FormattableString.Invariant($"{one.Message.Value:X}"));
    }

    private async Task<List<TraceEvent>> SearchAsync(TraceFilter filter, CancellationToken cancellationToken)
    {
        try
        {
            return Interlocked.Increment(ref _searches) <= SearchesMax
                ? await trace.ListAsync(filter, EventsMax, cancellationToken)
                : throw new StoreUnavailableException("Too many complaints are being looked up in the trace.");
        }
        finally
        {
            Interlocked.Decrement(ref _searches);
        }
    }

    /// <param name="Sender">Null if a node of 0.7.0 has accepted the message.</param>
    private sealed record SentCopy(TraceEvent Event, AccountId? Sender)
    {
        /// <summary>The address that the user wrote to. It is one recipient, wherever it forwards to.</summary>
        public string Recipient { get; } = DomainName.FoldAddress(Event.Recipient);

        public bool HasSenderOf(SentCopy other) =>
            Sender is null || other.Sender is null ? Event.User == other.Event.User : Sender == other.Sender;
    }
}
