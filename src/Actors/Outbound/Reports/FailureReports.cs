using System.Collections.Immutable;
using System.Globalization;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Text;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Outbound.Reports;

/// <summary>Operations for the caller to commit, and a callback to invoke after the commit.</summary>
internal sealed record PlannedWrites(ImmutableArray<StoreOperation> Operations, Action Committed)
{
    public static readonly PlannedWrites None = new([], static () => { });
}

/// <summary>
/// Combines the recipients of a message that fail at about the same time into one bounce. Different nodes may own their
/// domains, so they coordinate through the store: while other copies are still being tried, a failed row is only
/// marked. Shortly afterwards, one node writes the bounce and removes all marked rows in one commit, which cannot
/// succeed twice. After a crash, the marked rows become due like retries, and are bounced instead of sent.
/// </summary>
internal sealed class FailureReports(
    IOutboundStore store, ICommitter committer, SenderReports reports, Action<ImmutableArray<SpoolRow>> committed,
    OutboundOptions options, TimeProvider time, ILogger log)
{
    /// <summary>
    /// The maximum number of bounces waiting on a timer. Further ones are written when their rows become due.
    /// </summary>
    private const int WaitingMax = 1000;

    private const int FailedCommitsMax = 3;
    private const string NoHost = "-";
    private const string VerbatimMark = "(reply) ";

    /// <summary>How long a bounce waits for failures of the message's other recipients.</summary>
    private static readonly TimeSpan Window = TimeSpan.FromSeconds(10);

    private int _waiting;

    /// <summary>If null, mail that cannot be bounced is dropped.</summary>
    public UnbouncedMail? Unbounced { get; init; }

    /// <param name="failed">The copies of one message that have just failed permanently; at least one.</param>
    /// <param name="deferred">The copies that the same commit defers. The bounce does not wait for them.</param>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<PlannedWrites> PlanAsync(List<ReportedCopy> failed, List<ReportedCopy> deferred)
    {
        var body = failed[0].Row.Body;
        var now = time.GetUtcNow();
        var settled = failed.Concat(deferred).Select(static copy => copy.Row.Id).ToHashSet();
        if (!failed.Exists(IsReportWanted))
        {
            return await PlanBounceAsync(failed);
        }

        // Look for other copies of the message that could share the bounce. A full list may hide some.
        var limit = settled.Count + options.RecipientsPerTransfer;
        var rows = await store.ListCopiesAsync(body, limit, CancellationToken.None);
        var others = rows.RemoveAll(row => settled.Contains(row.Id));
        var mayMoreFail = rows.Length == limit
            || others.Any(row => !row.Remote!.HasFailed && row.NextAttempt <= now + Window);
        var haveOthersFailed = others.Any(static row => row.Remote!.HasFailed);
        if (!mayMoreFail && !haveOthersFailed)
        {
            return await PlanBounceAsync(failed);
        }

        // The rows are only marked now. One bounce for all marked rows is started after the commit.
        var deferrals = failed.Select(copy => new StoreOperation.DeferSpooled(
            copy.Row.Id, copy.Row.Attempts + 1, now + options.MinBackoff, ErrorOf(copy)));
        var marks = failed.Select(static copy => new StoreOperation.MarkSpooled(copy.Row.Id, SpoolMarks.Failed));
        return new PlannedWrites([.. deferrals, .. marks], StartBounce);

        void StartBounce()
        {
            if (mayMoreFail)
            {
                _ = ReportLaterAsync(body, settled);
            }
            else
            {
                _ = TryReportMarkedAsync(body);
            }
        }
    }

    /// <summary>Bounces and removes all rows of a message that are marked as failed.</summary>
    /// <param name="onlyIfFirst">
    /// If given, the method acts only if one of these rows failed first, so that nodes do not race to write the same
    /// bounce.
    /// </param>
    /// <returns>False if marked rows may remain.</returns>
    public async Task<bool> TryReportMarkedAsync(BodyId body, HashSet<SpoolId>? onlyIfFirst = null)
    {
        try
        {
            var failedCommits = 0;
            while (failedCommits < FailedCommitsMax)
            {
                var rows = await store.ListCopiesAsync(body, options.RecipientsPerTransfer, CancellationToken.None);
                List<ReportedCopy> failed = [.. rows.Where(static row => row.Remote!.HasFailed).Select(CopyOf)];
                if (failed.Count == 0)
                {
                    return true;
                }

                var isLeftToOthers = onlyIfFirst is not null && !onlyIfFirst.Contains(failed[0].Row.Id);
                if (isLeftToOthers)
                {
                    return true;
                }

                // This call has taken on the bounce, so it also handles any further pages of rows.
                onlyIfFirst = null;
                var writes = await PlanBounceAsync(failed);
                var unit = new CommitUnit(1);
                unit.Contribute(committer, null, [.. writes.Operations]);
                if (await unit.Completion == CommitOutcome.Committed)
                {
                    writes.Committed();
                }
                else
                {
                    failedCommits++;
                }
            }
        }
        catch (Exception failure)
        {
            OutboundLog.ReportFailed(log, failure, body.Value);
        }

        return false;
    }

    private async Task ReportLaterAsync(BodyId body, HashSet<SpoolId> own)
    {
        if (Interlocked.Increment(ref _waiting) <= WaitingMax)
        {
            await Task.Delay(Window, time, CancellationToken.None);
            await TryReportMarkedAsync(body, onlyIfFirst: own);
        }

        Interlocked.Decrement(ref _waiting);
    }

    /// <summary>Plans the bounce and the removal of the failed rows, which must be committed together.</summary>
    private async ValueTask<PlannedWrites> PlanBounceAsync(List<ReportedCopy> failed)
    {
        var report = await reports.DraftAsync(ReportedAction.Failed, failed);
        var events = await reports.EventsAsync(EventKinds.MailBounced, failed);
        List<SpoolRow> kept;
        if (Unbounced is null)
        {
            kept = [];
        }
        else
        {
            kept = await Unbounced.KeepAsync(failed, report);
        }

        var insertions = kept.Select(static row => new StoreOperation.InsertSpool(row));
        var removals = failed.Select(static copy => new StoreOperation.TakeSpooled(copy.Row.Id));
        var refusedFeedback = failed
            .Where(static copy => copy.Row.Remote!.IsFeedback)
            .Select(copy => new StoreOperation.RecordReportRefusal(copy.Row.Envelope.Recipient, time.GetUtcNow()));
        var audits = failed.Where(static copy => copy.Row.Envelope.Origin?.Kind == OriginKind.Account).Select(AuditOf);
        return new PlannedWrites(
            [.. report.Operations, .. insertions, .. removals, .. refusedFeedback, .. events, .. audits], Announce);

        void Announce()
        {
            reports.Count(ReportedAction.Failed, report);
            Unbounced?.Committed(kept);
            committed([.. report.Rows, .. kept]);
        }
    }

    /// <summary>Mail with a password link has the null sender, so the tenant's audit log reports its bounce.</summary>
    private StoreOperation.RecordAudit AuditOf(ReportedCopy copy)
    {
        var origin = copy.Row.Envelope.Origin!;
        var entry = new AuditEntry(
            new("outbound queue", AuditActor.HostRole, ""), "account-mail.bounced", origin.Tenant,
            copy.Row.Envelope.Recipient, origin.User == default ? null : origin.User);
        return new(entry.Set("reply", null, UntrustedText.OneLine(copy.Reply.ToString())), time.GetUtcNow());
    }

    private static bool IsReportWanted(ReportedCopy copy) =>
        ReportPolicy.IsDue(copy.Row.Envelope.Sender, copy.DsnOptions.Notify, ReportedAction.Failed);

    /// <summary>
    /// Formats the last error to store in a marked row, such as "mx.b.test: 550 5.1.1 User unknown". If the server's
    /// reply has another form, it is quoted after our status: "mx.b.test: 550 5.0.0 (reply) 550 User unknown".
    /// </summary>
    private static string ErrorOf(ReportedCopy copy)
    {
        var host = copy.Host.Length > 0 ? copy.Host : NoHost;
        var reply = copy.Reply;
        var codes = string.Create(CultureInfo.InvariantCulture, $"{reply.Code} {reply.Status}");
        var isPlain = reply.Code == 0
            || (reply.ToString() == $"{codes} {reply.Text}"
                && !reply.Text.StartsWith(VerbatimMark, StringComparison.Ordinal));
        var text = isPlain ? reply.Text : VerbatimMark + reply;
        return $"{host}: {codes} {text}";
    }

    /// <summary>
    /// Parses the text from <see cref="ErrorOf"/>. If a concurrent hold or handoff has overwritten it, a generic error
    /// is used.
    /// </summary>
    private static ReportedCopy CopyOf(SpoolRow row)
    {
        if (row.LastError?.Split(' ', 4) is not [[.. var host, ':'], var number, var status, var text]
            || !int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var code))
        {
            return new(row, "", new RemoteReply(0, "5.0.0", "The message could not be delivered"));
        }

        var verbatim = text.StartsWith(VerbatimMark, StringComparison.Ordinal) ? text[VerbatimMark.Length..] : null;
        var reply = new RemoteReply(code, status, verbatim ?? text) { Verbatim = verbatim };
        return new ReportedCopy(row, host == NoHost ? "" : host, reply);
    }
}
