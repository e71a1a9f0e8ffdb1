using MailCluster.Actors.Accounts;
using MailCluster.Actors.Feedback;
using MailCluster.Actors.Jobs;
using MailCluster.Actors.Storage;
using MailCluster.Messages.Reports;
using MailCluster.Remote.SenderChecks;
using MailCluster.Storage.Stores.Outbound.Feedback;

namespace MailCluster.Intake.Inspection;

/// <summary>The sender of a message with reports.</summary>
/// <param name="Proved">The author's domain if SPF or DKIM proves it, or empty.</param>
/// <param name="IsSigned">DKIM proves it.</param>
internal sealed record ReportSender(string Author, string QueueId, string Proved, bool IsSigned, string Subject);

/// <summary>Files the reports and complaints that a message holds.</summary>
internal sealed class ReportIntake(
    ReportOptions options, ReportStore reports, ComplaintStore complaints, AccountDirectory directory,
    ComplaintIntake complaintIntake, ReportMetrics metrics, TimeProvider time)
{
    /// <summary>The search for a hosted parent domain skips names with more labels.</summary>
    private const int LabelsMax = 8;

    public Job CreateJob() => new("report-expiry", JobScope.Cluster, Job.IdleInterval, async (_, stop) =>
    {
        var before = time.GetUtcNow() - ReportOptions.KeepFor;
        return JobStep.MoreIf(await reports.ExpireAsync(before, stop) | await complaints.ExpireAsync(before, stop));
    })
    {
        FirstDelay = TimeSpan.FromMinutes(5),
    };

    /// <param name="addressed">The domains that the message was sent to.</param>
    /// <returns>Why something in the message was not used, or null.</returns>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async Task<string?> FileAsync(
        ReportMessage message, ReportSender from, List<DomainRecord> addressed, CancellationToken cancellationToken)
    {
        var (signer, proved) = (from.IsSigned ? from.Proved : "", from.Proved);
        if (message.Complaint is { } complaint)
        {
            return signer.Length == 0 ? "The complaint lacks its sender's DKIM signature."
                : !MayComplain(from) ? "The complaint's sender is not in Reports.ComplaintSigners."
                : await complaintIntake.FileAsync(complaint, signer, cancellationToken);
        }

        var problem = message.Problem ?? (message.Reports is [] ? "The message holds no report." : null);
        foreach (var report in message.Reports)
        {
            if (report.Kind == ReportKind.Tls && signer.Length == 0)
            {
                problem = "The TLS report lacks its sender's DKIM signature (RFC 8460 §3).";
                continue;
            }

            var domains = await FindDomainsAsync(report.Domain, report.Kind, addressed, cancellationToken);
            problem = domains is [] ? "The report is about a domain that is not hosted here." : problem;
            foreach (var domain in domains)
            {
                var isNew = await reports.AddAsync(domain, report, proved, time.GetUtcNow(), cancellationToken);
                metrics.Received(!isNew ? "ignored" : report.Kind == ReportKind.Tls ? "tls" : "dmarc");
            }
        }

        return problem;
    }

    /// <summary>
    /// Returns the domains that an unreadable report was about. Several domains can share a report address, so the one
    /// in the subject counts (RFC 7489 §7.2.1.1).
    /// </summary>
    public async Task<List<DomainRecord>> FindAffectedAsync(
        string subject, List<DomainRecord> addressed, CancellationToken cancellationToken) =>
        subject.Split([' ', ';'], StringSplitOptions.RemoveEmptyEntries)
            .SkipWhile(static word => !word.Equals("Domain:", StringComparison.OrdinalIgnoreCase)).ToArray()
            is [_, var name, ..]
        && await FindDomainsAsync(name, ReportKind.Dmarc, addressed, cancellationToken) is [_, ..] named
            ? named : addressed;

    /// <summary>Shows the tenant that a message to its report address was not used.</summary>
    public Task NoteProblemAsync(
        DomainRecord domain, ReportSender from, string problem, bool isLost, CancellationToken stop)
    {
        metrics.Received("ignored");
        var now = time.GetUtcNow();
        var note = new ReceivedReport(
            ReportKind.Unreadable, "", ReceivedReport.Clean(from.Author), from.QueueId, now, [], problem);
        return reports.AddAsync(domain, note with { IsLost = isLost }, from.Proved, now, stop);
    }

    private bool MayComplain(ReportSender from) => options.ComplaintSigners.IsEmpty
        || options.ComplaintSigners.Any(trusted =>
            trusted.Equals(from.Author, StringComparison.OrdinalIgnoreCase)
            || QueryName.IsAtOrBelow(from.Proved, trusted));

    /// <summary>
    /// A DMARC record also covers subdomains (RFC 7489 §6.6.3), and some reporters then name the subdomain. Such a
    /// report belongs to the nearest hosted domain, and to a higher one that it was sent to.
    /// </summary>
    private async Task<List<DomainRecord>> FindDomainsAsync(
        string name, ReportKind kind, List<DomainRecord> addressed, CancellationToken cancellationToken)
    {
        var labels = name.TrimEnd('.').Split('.');
        var parents = Enumerable.Range(1, kind == ReportKind.Dmarc ? labels.Length - 1 : 0);
        List<DomainRecord> domains = [];
        foreach (var first in parents.TakeLast(LabelsMax).Prepend(0))
        {
            if (await directory.FindHostedAsync(string.Join('.', labels[first..]), cancellationToken) is { } domain
                && (domains is [] || addressed.Exists(one => one.Id == domain.Id)))
            {
                domains.Add(domain);
            }
        }

        return domains;
    }
}
