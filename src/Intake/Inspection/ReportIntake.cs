using MailCluster.Actors.Accounts;
using MailCluster.Actors.Feedback;
using MailCluster.Actors.Jobs;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tracing;
using MailCluster.Messages.Reports;
using MailCluster.Remote.SenderChecks;
using MailCluster.Shared;
using MailCluster.Shared.Tracing;
using MailCluster.Storage.Stores.Feedback;

namespace MailCluster.Intake.Inspection;

/// <summary>The sender of a message with reports.</summary>
/// <param name="Proved">The author's domain if SPF or DKIM proves it, or empty.</param>
/// <param name="IsSigned">DKIM proves it.</param>
internal sealed record ReportSender(string Author, string QueueId, string Proved, bool IsSigned);

/// <summary>Files the reports and complaints that a message holds.</summary>
internal sealed class ReportIntake(
    ReportOptions options, ReportStore reports, ComplaintStore complaints, AccountDirectory directory,
    TraceSearch trace, ReportMetrics metrics, TimeProvider time)
{
    /// <summary>The search for the copies of a reported message reads at most this many trace events.</summary>
    private const int EventsMax = 1000;

    /// <summary>The search for an unknown Message-ID reads the keys of the whole trace.</summary>
    private const int SearchesMax = 4;

    private int _searches;

    public Job CreateJob() => new("report-expiry", JobScope.Cluster, Job.IdleInterval, async (_, stop) =>
    {
        var before = time.GetUtcNow() - ReportOptions.KeepFor;
        return JobStep.MoreIf(await reports.ExpireAsync(before, stop) | await complaints.ExpireAsync(before, stop));
    })
    {
        FirstDelay = TimeSpan.FromMinutes(5),
    };

    /// <returns>Why something in the message was not used, or null.</returns>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async Task<string?> FileAsync(ReportMessage message, ReportSender from, CancellationToken cancellationToken)
    {
        var (signer, proved) = (from.IsSigned ? from.Proved : "", from.Proved);
        if (message.Complaint is { } complaint)
        {
            return signer.Length == 0 ? "The complaint lacks its sender's DKIM signature."
                : !MayComplain(from) ? "The complaint's sender is not in Reports.ComplaintSigners."
                : await FileAsync(complaint, signer, cancellationToken);
        }

        var problem = message.Problem ?? (message.Reports is [] ? "The message holds no report." : null);
        foreach (var report in message.Reports)
        {
            if (report.Kind == ReportKind.Tls && signer.Length == 0)
            {
                problem = "The TLS report lacks its sender's DKIM signature (RFC 8460 §3).";
            }
            else if (await directory.FindHostedAsync(report.Domain.TrimEnd('.'), cancellationToken) is not { } domain)
            {
                problem = "The report is about a domain that is not hosted here.";
            }
            else
            {
                var isNew = await reports.AddAsync(domain.Id, report, proved, time.GetUtcNow(), cancellationToken);
                metrics.Received(!isNew ? "ignored" : report.Kind == ReportKind.Tls ? "tls" : "dmarc");
            }
        }

        return problem;
    }

    /// <summary>Shows the tenant that a message to its report address was not used.</summary>
    public Task NoteProblemAsync(DomainId domain, ReportSender from, string problem, CancellationToken stop)
    {
        metrics.Received("ignored");
        var now = time.GetUtcNow();
        var note = new ReceivedReport(
            ReportKind.Unreadable, "", ReceivedReport.Clean(from.Author), from.QueueId, now, [], problem);
        return reports.AddAsync(domain, note, from.Proved, now, stop);
    }

    private bool MayComplain(ReportSender from) => options.ComplaintSigners.IsEmpty
        || options.ComplaintSigners.Any(trusted =>
            trusted.Equals(from.Author, StringComparison.OrdinalIgnoreCase)
            || QueryName.IsAtOrBelow(from.Proved, trusted));

    private async Task<TracePage> SearchAsync(Complaint complaint, CancellationToken cancellationToken)
    {
        var filter = new TraceFilter { Kind = TraceKind.Sent, MessageId = complaint.MessageId };
        try
        {
            return Interlocked.Increment(ref _searches) <= SearchesMax
                ? await trace.FindAsync(filter, null, EventsMax, cancellationToken)
                : throw new StoreUnavailableException("Too many complaints are being looked up in the trace.");
        }
        finally
        {
            Interlocked.Decrement(ref _searches);
        }
    }

    /// <summary>
    /// The sender is taken from the trace, never from the report. Queue ids can be guessed, so they only tell apart
    /// users who have sent the same Message-ID.
    /// </summary>
    private async Task<string?> FileAsync(Complaint complaint, string signer, CancellationToken cancellationToken)
    {
        var sent = (await SearchAsync(complaint, cancellationToken)).Events
            .RemoveAll(static one => one.User.Length == 0 || one.Sender.Length == 0);
        var quoted = sent.RemoveAll(one => !complaint.Header.Contains(
            FormattableString.Invariant($" id {one.Message.Value:X}"), StringComparison.Ordinal));
        if ((quoted.IsEmpty ? sent : quoted).DistinctBy(static one => one.User).ToList() is not [var copy]
            || await directory.FindLoginAsync(copy.User, cancellationToken) is not { } user)
        {
            return "The complaint is about no message that the trace shows as sent by a user.";
        }

        var isNew = await complaints.AddAsync(
            user, copy.Message, signer, options.HoldAfter, time.GetUtcNow(), cancellationToken);
        metrics.Received(isNew ? "complaint" : "ignored");
        return null;
    }
}
