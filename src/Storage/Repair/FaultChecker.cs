using MailCluster.Actors.Jobs;
using MailCluster.Actors.Storage;
using MailCluster.Storage.ObjectStorage;
using Microsoft.Extensions.Logging;

namespace MailCluster.Storage.Repair;

/// <summary>The calls that the check of a fault makes outside the table of faults.</summary>
/// <param name="IsBucketHealthy">Asks the bucket now whether it answers and is the right one. It never fails.</param>
/// <param name="TryRepair">Repairs a body from its earlier places. It returns false if there is no good one.</param>
internal sealed record FaultCheckDependencies(
    Func<BodyCheck> NewCheck, Func<CancellationToken, Task<bool>> IsBucketHealthy,
    Func<long, CancellationToken, Task<bool>> TryRepair);

/// <summary>
/// Checks the recorded faults again and again (decision 100). A fault ends when its body is readable or can be
/// repaired. It becomes a loss when it has lasted for a day in which the bucket was otherwise healthy.
/// </summary>
internal sealed class FaultChecker(ISqlEngine engine, FaultCheckDependencies uses, TimeProvider time, ILogger log)
{
    public static readonly TimeSpan LostAfter = TimeSpan.FromHours(24);

    /// <summary>If the bucket was not seen for longer than this, the time in between does not count.</summary>
    public static readonly TimeSpan UnwatchedMax = TimeSpan.FromMinutes(10);

    private const long FaultsPerBatch = 512;
    private const int RequestsPerBatch = 20;
    private const int RepairsPerBatch = 100;
    private const long OctetsPerBatch = 16 << 20;

    /// <summary>A batch ends after this many requests without an answer, because each can take a timeout.</summary>
    private const int OutagesPerBatch = 2;

    private static readonly TimeSpan BatchPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan CheckDelayMin = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan CheckDelayMax = TimeSpan.FromMinutes(30);
    private static readonly TimeSpan LostCheckDelayMax = TimeSpan.FromHours(6);

    /// <summary>One check counts for at most this long, so that a day always takes many of them.</summary>
    private static readonly TimeSpan CountedMax = TimeSpan.FromHours(1);

    /// <summary>The last period in which every look at the bucket has found it healthy.</summary>
    private (DateTimeOffset From, DateTimeOffset To) _healthy;

    /// <summary>Checks one batch of the faults that are due.</summary>
    /// <exception cref="StoreUnavailableException">The bucket is not healthy, so another node may try.</exception>
    public async Task<JobStep> CheckBatchAsync(string position, CancellationToken cancellationToken)
    {
        var next = await engine.ReadAsync(BodyFaults.FindNextDueAsync, cancellationToken).ConfigureAwait(false);
        if (next is null)
        {
            return JobStep.Done;
        }

        await RequireHealthAsync(cancellationToken).ConfigureAwait(false);
        var now = time.GetUtcNow();
        if (next > now)
        {
            return JobStep.DoneFor(next.Value - now);
        }

        var results = await CheckDueAsync(now, cancellationToken).ConfigureAwait(false);

        // A bucket that has failed in the middle of the batch may have spoiled any of its answers.
        await RequireHealthAsync(cancellationToken).ConfigureAwait(false);
        var lost = await engine.WriteBookkeepingAsync(session => SaveAsync(session, results), cancellationToken)
            .ConfigureAwait(false);
        foreach (var (fault, failure) in lost)
        {
            BodyLog.Confirmed(log, fault.Body, failure!.Message);
        }

        return JobStep.More(pause: BatchPause);
    }

    private async Task RequireHealthAsync(CancellationToken cancellationToken)
    {
        if (!await uses.IsBucketHealthy(cancellationToken).ConfigureAwait(false))
        {
            _healthy = default;
            throw new StoreUnavailableException(
                "Unreadable messages are not checked while the object store is unusable. Run \"mailcluster store "
                + "status\".");
        }

        var now = time.GetUtcNow();
        var isUnbroken = now >= _healthy.To && now - _healthy.To <= UnwatchedMax;
        _healthy = (isUnbroken ? _healthy.From : now, now);
    }

    private async Task<List<CheckResult>> CheckDueAsync(DateTimeOffset now, CancellationToken cancellationToken)
    {
        var due = await engine.ReadAsync(
            session => BodyFaults.ListDueAsync(session, now, FaultsPerBatch), cancellationToken).ConfigureAwait(false);
        var check = uses.NewCheck();
        List<CheckResult> results = [];
        HashSet<string> unanswered = [];
        var repairs = 0;
        foreach (var fault in due)
        {
            var failure = await check.FindFaultAsync(fault.Body, cancellationToken).ConfigureAwait(false);
            if (failure is { Fault: ObjectFault.Unavailable })
            {
                _ = unanswered.Add(fault.Place);
            }
            else if (failure is { Place.Length: > 0 })
            {
                repairs++;
                failure = await RepairAsync(fault.Body, failure, cancellationToken).ConfigureAwait(false);
                if (failure is { Fault: ObjectFault.Unavailable })
                {
                    repairs = RepairsPerBatch;
                }
            }

            results.Add(new(fault, failure));
            var isFull = check.Requests >= RequestsPerBatch || check.Octets >= OctetsPerBatch;
            if (isFull || repairs >= RepairsPerBatch || unanswered.Count >= OutagesPerBatch)
            {
                break;
            }
        }

        return results;
    }

    /// <summary>Returns null if the body was repaired, and an outage if its earlier places gave no answer.</summary>
    private async Task<ObjectStoreException?> RepairAsync(
        long body, ObjectStoreException failure, CancellationToken cancellationToken)
    {
        try
        {
            return await uses.TryRepair(body, cancellationToken).ConfigureAwait(false) ? null : failure;
        }
        catch (StoreUnavailableException outage) when (outage.IsObjectStoreDown())
        {
            return new(ObjectFault.Unavailable, outage.Message, outage);
        }
    }

    /// <summary>Returns the faults that have become losses.</summary>
    private async ValueTask<List<CheckResult>> SaveAsync(ISqlSession session, List<CheckResult> results)
    {
        var now = time.GetUtcNow();
        List<CheckResult> lost = [];
        foreach (var result in results.OrderBy(static result => result.Fault.Body))
        {
            if (await SaveAsync(session, result.Fault, result.Failure, now).ConfigureAwait(false))
            {
                lost.Add(result);
            }
        }

        var ended = results.Where(static result => result.Failure is null).Select(static result => result.Fault.Body);
        _ = await BodyFaults.ForgetAsync(session, [.. ended]).ConfigureAwait(false);
        await SuspectMissingPacksAsync(session, results, now).ConfigureAwait(false);
        return lost;
    }

    /// <summary>Returns true if the fault has become a loss.</summary>
    private async ValueTask<bool> SaveAsync(
        ISqlSession session, BodyFault fault, ObjectStoreException? failure, DateTimeOffset now)
    {
        if (failure is null)
        {
            return false;
        }

        var hasAnswered = failure.Fault != ObjectFault.Unavailable;
        var isElsewhere = hasAnswered && failure.Place != fault.Place;
        if (isElsewhere && await BodyFaults.RecordAsync(session, fault.Body, failure, now).ConfigureAwait(false))
        {
            return false;
        }

        var failedFor = fault.FailedFor + (hasAnswered ? CountedSince(fault.Checked) : TimeSpan.Zero);
        var delay = Clamp(failedFor, CheckDelayMin, fault.IsLost ? LostCheckDelayMax : CheckDelayMax);
        _ = await BodyFaults.ExtendAsync(session, fault, failedFor, now, now + delay).ConfigureAwait(false);
        if (fault.IsLost || !hasAnswered || failure.IsRefusal || fault.Place.Length == 0)
        {
            return false;
        }

        return await BodyFaults.ConfirmAsync(session, fault.Body, fault.Place, LostAfter, now).ConfigureAwait(false);
    }

    /// <summary>A pack that is still missing has taken all its bodies with it, also the unread ones.</summary>
    private static async ValueTask SuspectMissingPacksAsync(
        ISqlSession session, List<CheckResult> results, DateTimeOffset now)
    {
        var missing = results.Select(static result => result.Failure).OfType<ObjectStoreException>()
            .Where(static failure => failure.Fault == ObjectFault.Missing && ObjectNames.IsPack(failure.Place))
            .DistinctBy(static failure => failure.Place);
        foreach (var failure in missing)
        {
            _ = await BodyFaults.RecordPackAsync(session, ObjectNames.BodyOf(failure.Place), failure, now)
                .ConfigureAwait(false);
        }
    }

    /// <summary>Returns the part of the time since the last check in which the bucket was seen healthy.</summary>
    private TimeSpan CountedSince(DateTimeOffset lastCheck)
    {
        var from = lastCheck > _healthy.From ? lastCheck : _healthy.From;
        return Clamp(_healthy.To - from, TimeSpan.Zero, CountedMax);
    }

    private static TimeSpan Clamp(TimeSpan value, TimeSpan min, TimeSpan max) =>
        TimeSpan.FromTicks(Math.Clamp(value.Ticks, min.Ticks, max.Ticks));

    /// <param name="Failure">Null if the body is readable now.</param>
    private sealed record CheckResult(BodyFault Fault, ObjectStoreException? Failure);
}
