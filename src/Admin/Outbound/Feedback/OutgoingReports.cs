using System.Collections.Immutable;
using System.Globalization;
using System.IO.Compression;
using System.Text;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Feedback;
using MailCluster.Actors.Jobs;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Outbound.Reports;
using MailCluster.Actors.Storage;
using MailCluster.Intake.Inspection;
using MailCluster.Remote.Feedback;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Smtp;
using MailCluster.Storage.Stores.Outbound.Feedback;
using MimeKit;

namespace MailCluster.Admin.Outbound.Feedback;

/// <summary>
/// Sends the DMARC and TLS reports of the days that are over. A report is the host's own mail and has the null sender,
/// so it causes no bounce and no reply. It is queued by the commit that deletes its counts.
/// </summary>
internal sealed class OutgoingReports(
    ReportOptions options, ReportCountStore store, ReportAddresses addresses, RecipientRoutes routes,
    SenderReports mail, Spool spool, IBodyStore bodies, ReportMetrics metrics, TimeProvider time)
{
    /// <summary>Further rows go into another report. Fewer are taken if the message would be too large.</summary>
    private const int RowsMax = 1000;

    /// <summary>Further rows of one domain and day are dropped, so that other domains get their reports.</summary>
    private const int PartsMax = 10;

    /// <summary>Counts are dropped after this many days, for example if the domain's DNS never answers.</summary>
    private const int DaysMax = 2;

    /// <summary>Each domain's report waits between these times after midnight (RFC 8460 §4.1).</summary>
    private const int DelayMinutesMin = 10;

    private const int DelayMinutesMax = 240;

    private static readonly TimeSpan s_refusalLifetime = TimeSpan.FromDays(30);

    /// <summary>The count starts again if another node takes the job over.</summary>
    private (long Day, int Reports) _sent;

    private (OwedReport? Report, int Number) _part;

    public Job CreateJob() => new("report-sending", JobScope.Cluster, TimeSpan.FromMinutes(15), SendNextAsync)
    {
        FirstDelay = TimeSpan.FromMinutes(1), CanWait = true, HasOutsideEffects = true,
    };

    private static MimePart Attachment(ReportLabel label, string text)
    {
        var packed = new MemoryStream();
        using (var packing = new GZipStream(packed, CompressionLevel.Optimal, leaveOpen: true))
        {
            packing.Write(Encoding.UTF8.GetBytes(text));
        }

        return new("application", label.Owed.Kind == ReportKind.Tls ? "tlsrpt+gzip" : "gzip")
        {
            Content = new MimeContent(packed),
            ContentTransferEncoding = ContentEncoding.Base64,
            FileName = label.FileName,
        };
    }

    private static void Finish(MimeMessage message, ReportLabel label)
    {
        message.Headers[HeaderId.AutoSubmitted] = "auto-generated";
        if (label.Owed.Kind == ReportKind.Tls)
        {
            message.Headers.Add("TLS-Report-Domain", label.Owed.Domain);
            message.Headers.Add("TLS-Report-Submitter", label.Submitter);

            // The report must arrive even if the domain's TLS is broken (RFC 8460 §3, RFC 8689 §4.2.2).
            message.Headers.Add("TLS-Required", "No");
        }
    }

    /// <param name="position">The day, kind and domain of the last report that was handled.</param>
    private async Task<JobStep> SendNextAsync(string position, CancellationToken cancellationToken)
    {
        var now = time.GetUtcNow();
        var after = position.Split(' ') is [var day, var kind, var domain]
            ? new OwedReport(long.Parse(day, CultureInfo.InvariantCulture), Enum.Parse<ReportKind>(kind), domain)
            : new(0, default, "");
        if (await store.FindNextAsync(after, ReportCounts.DayOf(now), cancellationToken) is not { } owed)
        {
            await store.ForgetRefusalsAsync(now - s_refusalLifetime, cancellationToken);
            return JobStep.Done;
        }

        var delay = DelayMinutesMin + ((uint)ReportStore.HashOf(owed.ToString()) % (DelayMinutesMax - DelayMinutesMin));
        var isMore = now >= DateTimeOffset.UnixEpoch.AddDays(owed.Day + 1).AddMinutes(delay)
            && await SendAsync(owed, now, cancellationToken);
        return JobStep.More(isMore ? position : FormattableString.Invariant($"{owed.Day} {owed.Kind} {owed.Domain}"));
    }

    /// <returns>True if the report may have further rows to handle now.</returns>
    private async Task<bool> SendAsync(OwedReport owed, DateTimeOffset now, CancellationToken cancellationToken)
    {
        var (today, isTls) = (ReportCounts.DayOf(now), owed.Kind == ReportKind.Tls);
        var counts = await store.ListAsync(owed, RowsMax, cancellationToken);
        _sent = _sent.Day == today ? _sent : (today, 0);
        _part = (owed, owed.Equals(_part.Report) ? _part.Number : 0);

        // A domain whose mail was all junk may be a spammer's, and writing to it harms the host's reputation.
        var isWanted = owed.Day + DaysMax >= today && _sent.Reports < options.PerDayMax && _part.Number < PartsMax
            && (isTls ? options.SendsTls
                : options.SendsDmarc && counts.Any(static row => DmarcFacts.Read(row.Facts).IsWanted));
        var request = isWanted ? await addresses.FindAsync(owed, cancellationToken) : new([], null);
        if (counts.IsEmpty || request is null)
        {
            return false;
        }

        var label = new ReportLabel(owed, options.From!, counts[0].Id);
        List<SpoolPlan> copies = [];
        while (await ComposeAsync(label, request, counts, copies, cancellationToken) > BodyLayout.HeadOctetsMax)
        {
            counts = counts[..(counts.Length / 2)];
        }

        var take = new StoreOperation.TakeReportCounts([.. counts.Select(static count => count.Id)]);
        var plan = new SpoolPlan([.. copies.SelectMany(one => one.Bodies)], [.. copies.SelectMany(one => one.Rows)]);
        if (!await spool.AcceptAsync(plan with { Extra = [take] }))
        {
            throw new StoreUnavailableException("The report could not be queued.");
        }

        _sent.Reports += copies.Count;
        _part.Number++;
        copies.ForEach(_ => metrics.Sent(isTls ? "tls" : "dmarc"));
        return true;
    }

    /// <summary>Replaces the copies with one for each address.</summary>
    /// <returns>The size of the largest.</returns>
    private async Task<int> ComposeAsync(
        ReportLabel label, ReportRequest request, ImmutableArray<ReportCount> counts, List<SpoolPlan> copies,
        CancellationToken cancellationToken)
    {
        var (now, largest) = (time.GetUtcNow(), 0);
        copies.Clear();
        foreach (var address in request.Addresses)
        {
            var tenant = await routes.TenantOfAsync(label.From, cancellationToken);
            var verdict = await routes.AnywhereAsync(address, tenant, cancellationToken);
            if (tenant == default || verdict is RecipientVerdict.Unavailable)
            {
                throw new StoreUnavailableException(tenant == default
                    ? "Reports.From must be an address in a hosted domain." : "The directory is unavailable.");
            }

            if (verdict is RecipientVerdict.Local to)
            {
                var body = bodies.NextId();
                var message = WrittenMessage.Write(
                    new MailboxAddress(null, label.From), address,
                    $"Report Domain: {label.Owed.Domain} Submitter: {label.Submitter} Report-ID: <{label.Id}>",
                    Content(label, request, counts), [], body, now, written => Finish(written, label));
                largest = Math.Max(largest, message.Octets.Length);
                copies.Add(mail.MailOf(message, body, to, now, MailOrigin.Host, RemoteCopy.Feedback));
            }
        }

        return largest;
    }

    private static Multipart Content(ReportLabel label, ReportRequest request, ImmutableArray<ReportCount> counts)
    {
        var content = request.Record is null ? new MultipartReport("tlsrpt") : new Multipart("mixed");
        content.Add(new TextPart("plain") { Text = $"A report from {label.Submitter} for {label.Owed.Domain}." });
        content.Add(Attachment(label, request.Record is { } record
            ? ReportFiles.Dmarc(label, record, counts) : ReportFiles.Tls(label, counts)));
        return content;
    }
}
