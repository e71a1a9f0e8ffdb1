using System.Globalization;
using MailCluster.Actors.Jobs;
using MailCluster.Actors.Storage;
using MailCluster.Storage.ObjectStorage;

namespace MailCluster.Storage.Repair;

/// <summary>
/// Audits the whole bucket slowly, so that a loss is found while a backup still has the mail. Between two passes, the
/// job's position holds the time at which the last one ended.
/// </summary>
internal sealed class BackgroundAudit(BodyStorage storage, ObjectStoreOptions options, TimeProvider time)
{
    private const long RequestsPerSecond = 20;

    private const string Ended = "ended:";

    private readonly BodyAudit _audit = new(
        storage, new(IsQuick: options.AuditRate == 0, options.AuditRate) { RequestsPerSecond = RequestsPerSecond },
        time);

    public Job CreateJob() =>
        new("object-audit", JobScope.Cluster, Job.IdleInterval, AuditBatchAsync) { CanWait = true };

    private static DateTimeOffset? EndOf(string position)
    {
        var hasEnded = position.StartsWith(Ended, StringComparison.Ordinal);
        return hasEnded && long.TryParse(position.AsSpan(Ended.Length), CultureInfo.InvariantCulture, out var end)
            ? DateTimeOffset.FromUnixTimeSeconds(end)
            : null;
    }

    private async Task<JobStep> AuditBatchAsync(string position, CancellationToken cancellationToken)
    {
        // The duration is absolute, so that a clock that was once far ahead does not stop the audits.
        if (EndOf(position) is { } end && (time.GetUtcNow() - end).Duration() < options.AuditInterval)
        {
            return JobStep.DoneFor(end + options.AuditInterval - time.GetUtcNow()) with { Position = position };
        }

        if (storage.Bucket!.State is { IsChecked: false, Problem: { } problem })
        {
            // All objects would seem to be missing from the wrong bucket.
            throw new StoreUnavailableException($"The object store cannot be audited: {problem}");
        }

        var step = await _audit.StepAsync(AuditPosition.Parse(position) ?? default, cancellationToken)
            .ConfigureAwait(false);
        foreach (var finding in step.Walked.Findings.Where(static one => one.Status == FindingStatus.Suspected))
        {
            BodyLog.Suspected(storage.Log, finding.Body.Id, finding.Problem);
        }

        if (step.Next is { } next)
        {
            return JobStep.More(next.ToString());
        }

        BodyLog.Audited(storage.Log);
        var ended = Ended + time.GetUtcNow().ToUnixTimeSeconds().ToString(CultureInfo.InvariantCulture);
        return JobStep.DoneFor(options.AuditInterval) with { Position = ended };
    }
}
