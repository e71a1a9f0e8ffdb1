using System.Globalization;
using MailCluster.Actors.Storage;
using MailCluster.Storage.ColdMail;
using MailCluster.Storage.ObjectStorage;

namespace MailCluster.Storage.Repair;

/// <summary>How far an audit has come. It checks the bodies that are not packed, and then the packs.</summary>
/// <param name="After">The id of the last body or pack that was checked, or 0.</param>
internal readonly record struct AuditPosition(bool IsInPacks, long After)
{
    private const string InPacks = "packs:";

    /// <summary>Returns null if the text is no position. A null text is the beginning.</summary>
    public static AuditPosition? Parse(string? text)
    {
        if (text is null)
        {
            return default(AuditPosition);
        }

        var isInPacks = text.StartsWith(InPacks, StringComparison.Ordinal);
        var id = isInPacks ? text[InPacks.Length..] : text;
        return long.TryParse(id, NumberStyles.None, CultureInfo.InvariantCulture, out var after)
            ? new(isInPacks, after)
            : null;
    }

    public override string ToString() => (IsInPacks ? InPacks : "") + After.ToString(CultureInfo.InvariantCulture);
}

/// <param name="IsQuick">Only compares the sizes of objects, without reading them.</param>
internal sealed record AuditOptions(bool IsQuick, long OctetsPerSecond)
{
    public long RequestsPerSecond { get; init; } = WalkPace.Unlimited;

    /// <summary>Repairs what the earlier places of a body still have.</summary>
    public bool Repairs { get; init; }

    /// <summary>Records the loss of each body that cannot be read or repaired, without waiting for a day.</summary>
    public bool ConfirmsLosses { get; init; }
}

/// <param name="Next">Null when all bodies have been checked.</param>
internal sealed record AuditStep(AuditPosition? Next, WalkStep Walked);

/// <summary>
/// Checks all sealed bodies in steps, for "store audit" and for the background audit. It records the faults that it
/// finds as suspicions, and deletes those of the bodies that it finds intact.
/// </summary>
internal sealed class BodyAudit(BodyStorage storage, AuditOptions options, TimeProvider time)
{
    private const int BodiesPerStatement = 1000;

    private ISqlEngine Engine => storage.Bodies.Rows.Engine;

    /// <exception cref="StoreUnavailableException">The database or the object store is unavailable.</exception>
    public async Task<AuditStep> StepAsync(AuditPosition position, CancellationToken cancellationToken)
    {
        var step = await WalkAsync(position, cancellationToken).ConfigureAwait(false);
        await ForgetAsync(step.Done, cancellationToken).ConfigureAwait(false);
        if (step.Findings.Count > 0)
        {
            step = await SettleAsync(step, cancellationToken).ConfigureAwait(false);
        }

        if (step.Next is { } after)
        {
            return new(position with { After = after }, step);
        }

        var arePacksLeft = !position.IsInPacks && await HasPacksAsync(cancellationToken).ConfigureAwait(false);
        return new(arePacksLeft ? new(IsInPacks: true, 0) : null, step);
    }

    private Task<WalkStep> WalkAsync(AuditPosition position, CancellationToken cancellationToken)
    {
        if (position.IsInPacks)
        {
            var packs = new PackAudit(storage, options.IsQuick, time) { RequestsPerSecond = options.RequestsPerSecond };
            return packs.StepAsync(position.After, options.OctetsPerSecond, cancellationToken);
        }

        var bodies = new BodyWalk(storage, time) { RequestsPerSecond = options.RequestsPerSecond };
        return bodies.AuditAsync(options.IsQuick, position.After, options.OctetsPerSecond, cancellationToken);
    }

    private async Task<bool> HasPacksAsync(CancellationToken cancellationToken) =>
        await Engine.ReadAsync(static session => PackRows.FindNextAsync(session, 0), cancellationToken)
            .ConfigureAwait(false) is not null;

    /// <summary>An audit of a store without faults writes nothing.</summary>
    private async Task ForgetAsync(IReadOnlyList<long> intact, CancellationToken cancellationToken)
    {
        if (await Engine.ReadAsync(BodyFaults.FindNextDueAsync, cancellationToken).ConfigureAwait(false) is null)
        {
            return;
        }

        Func<ISqlSession, long[], ValueTask<int>> forget =
            options.IsQuick ? BodyFaults.HastenAsync : BodyFaults.ForgetAsync;
        foreach (var some in intact.Chunk(BodiesPerStatement))
        {
            _ = await Engine.WriteBookkeepingAsync(session => forget(session, some), cancellationToken)
                .ConfigureAwait(false);
        }

        storage.Faults.Wake();
    }

    /// <summary>Records the findings, and gives each its status.</summary>
    private async Task<WalkStep> SettleAsync(WalkStep step, CancellationToken cancellationToken)
    {
        var findings = await Engine.WriteBookkeepingAsync(session => RecordAsync(session, step), cancellationToken)
            .ConfigureAwait(false);
        storage.Faults.Wake();
        if (options.Repairs || options.ConfirmsLosses)
        {
            findings = await CheckAgainAsync(findings, cancellationToken).ConfigureAwait(false);
        }

        if (options.ConfirmsLosses)
        {
            findings = await ConfirmAsync(findings, cancellationToken).ConfigureAwait(false);
        }

        var readable = step.Findings.Select(IdOf).Except(findings.Select(IdOf));
        return step with { Findings = findings, Done = [.. step.Done, .. readable] };

        static long IdOf(BodyFinding finding) => finding.Body.Id;
    }

    private async ValueTask<List<BodyFinding>> RecordAsync(ISqlSession session, WalkStep step)
    {
        var now = time.GetUtcNow();
        foreach (var finding in step.Findings.OrderBy(static finding => finding.Body.Id))
        {
            _ = await BodyFaults.RecordAsync(session, finding.Body.Id, finding.Failure, now).ConfigureAwait(false);
        }

        long[] bodies = [.. step.Findings.Select(static finding => finding.Body.Id)];
        var lost = await BodyFaults.ListLostAsync(session, bodies).ConfigureAwait(false);
        return [.. step.Findings.Select(finding => finding with { Status = StatusOf(finding) })];

        FindingStatus StatusOf(BodyFinding finding) =>
            lost.Contains(finding.Body.Id) ? FindingStatus.Lost : FindingStatus.Suspected;
    }

    /// <summary>
    /// Reads each body once more, and tries to repair it. A body that is readable after all is no finding. A quick
    /// audit, for example, reports all bodies of a truncated pack.
    /// </summary>
    private async Task<List<BodyFinding>> CheckAgainAsync(List<BodyFinding> findings, CancellationToken stop)
    {
        var check = storage.Faults.Uses.NewCheck();
        List<BodyFinding> left = [];
        foreach (var finding in findings)
        {
            var body = finding.Body.Id;
            var failure = await check.FindFaultAsync(body, stop).ConfigureAwait(false);
            if (failure is null)
            {
                _ = await Engine.WriteBookkeepingAsync(session => BodyFaults.ForgetAsync(session, [body]), stop)
                    .ConfigureAwait(false);
                continue;
            }

            if (failure.Fault == ObjectFault.Unavailable)
            {
                throw new StoreUnavailableException(failure.Message, failure);
            }

            var isRepaired = failure.Place.Length > 0
                && await storage.Faults.Uses.TryRepair(body, stop).ConfigureAwait(false);
            left.Add(finding with { Failure = failure, Status = isRepaired ? FindingStatus.Repaired : finding.Status });
        }

        return left;
    }

    private async Task<List<BodyFinding>> ConfirmAsync(List<BodyFinding> findings, CancellationToken stop)
    {
        if (!await storage.Faults.Uses.IsBucketHealthy(stop).ConfigureAwait(false))
        {
            throw new StoreUnavailableException(
                "The object store is not healthy, so no loss was confirmed. Run \"mailcluster store status\".");
        }

        var suspects = findings.Where(IsSuspect).OrderBy(static finding => finding.Body.Id).ToArray();
        _ = await Engine.WriteAsync(session => ConfirmAsync(session, suspects), stop).ConfigureAwait(false);
        foreach (var finding in suspects)
        {
            BodyLog.Confirmed(storage.Log, finding.Body.Id, finding.Problem);
        }

        storage.Faults.Wake();
        return findings.ConvertAll(one => IsSuspect(one) ? one with { Status = FindingStatus.Lost } : one);

        static bool IsSuspect(BodyFinding finding) => finding.Status == FindingStatus.Suspected;
    }

    /// <summary>The fault is recorded again, because the second read may have failed at another place.</summary>
    private async ValueTask<bool> ConfirmAsync(ISqlSession session, BodyFinding[] suspects)
    {
        var now = time.GetUtcNow();
        foreach (var (body, failure, _) in suspects)
        {
            _ = await BodyFaults.RecordAsync(session, body.Id, failure, now).ConfigureAwait(false);
            _ = await BodyFaults.ConfirmAsync(session, body.Id, failure.Place, TimeSpan.Zero, now)
                .ConfigureAwait(false);
        }

        return true;
    }
}
