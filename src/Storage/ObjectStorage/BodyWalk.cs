using MailCluster.Actors.Storage;
using MailCluster.Storage.ColdMail;

namespace MailCluster.Storage.ObjectStorage;

/// <param name="Next">The id after which the next step continues, or null at the end.</param>
/// <param name="Position">How far the walk has come, from 0 to 1.</param>
/// <param name="Done">The bodies that this step has moved or found intact.</param>
internal sealed record WalkStep(
    long? Next, double Position, IReadOnlyList<long> Done, long Octets, IReadOnlyList<BodyFinding> Findings)
{
    public long Bodies => Done.Count;
}

/// <summary>
/// Moves or checks all bodies in the order of their ids, in steps of a few seconds. It keeps no state between steps,
/// so any node can run the next one, and a repeated step does no harm.
/// </summary>
internal sealed class BodyWalk(BodyStorage storage, TimeProvider time)
{
    public const int ParallelBodies = 4;
    public const int FindingsPerStep = 100;

    private const long BodiesPerPage = 1000;

    /// <summary>Limits the requests of an audit. See <see cref="WalkPace"/>.</summary>
    public long RequestsPerSecond { get; init; } = WalkPace.Unlimited;

    private BodyRows Rows => storage.Bodies.Rows;

    /// <param name="octetsPerSecond">Limits the speed, counted in the original size of the messages.</param>
    public Task<WalkStep> MoveAsync(bool toObjects, long after, long octetsPerSecond, CancellationToken stop) =>
        StepAsync(
            after, octetsPerSecond, body => storage.Mover.NeedsMove(body, toObjects),
            body => storage.Mover.MoveAsync(body, toObjects, stop), stop);

    /// <summary>Leaves the packed bodies to <see cref="PackAudit"/>.</summary>
    /// <param name="isQuick">Only compares the sizes of objects, without reading them.</param>
    public Task<WalkStep> AuditAsync(bool isQuick, long after, long octetsPerSecond, CancellationToken stop) =>
        StepAsync(
            after, isQuick ? WalkPace.Unlimited : octetsPerSecond,
            body => !body.IsPacked && (isQuick ? body.Name is not null : body.IsSealed),
            body => CheckAsync(body, isQuick, stop), stop);

    private async Task<bool> CheckAsync(BodyForm body, bool isQuick, CancellationToken cancellationToken)
    {
        var row = await Rows.FindAsync(body.Id, 0, 0, cancellationToken).ConfigureAwait(false);
        if (row is not { IsSealed: true, Pack: null })
        {
            return false;
        }

        try
        {
            var frames = storage.Bodies.Reader.Frames;
            var opened = await frames.OpenAsync(row, cancellationToken).ConfigureAwait(false);
            await (row.Name is null ? Task.CompletedTask
                : frames.CheckAsync(opened, row.Name, isQuick, cancellationToken)).ConfigureAwait(false);
            return true;
        }
        catch (ObjectStoreException failure)
        {
            // The frames of a body that has been moved or deleted meanwhile may be gone.
            return await Rows.FindFormAsync(body.Id, cancellationToken).ConfigureAwait(false) is { } now
                && now.Name == row.Name ? throw new StoreUnavailableException(failure.Message, failure) : false;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new StoreUnavailableException($"A temporary file cannot be written: {failure.Message}", failure);
        }
    }

    /// <exception cref="StoreUnavailableException">The database or the object store is unavailable.</exception>
    private async Task<WalkStep> StepAsync(
        long after, long octetsPerSecond, Func<BodyForm, bool> isWanted, Func<BodyForm, Task<bool>> work,
        CancellationToken cancellationToken)
    {
        var pace = new WalkPace(octetsPerSecond, RequestsPerSecond, time);
        List<long> done = [];
        List<BodyFinding> findings = [];
        while (!IsOver())
        {
            var page = await Rows.ListFormsAsync(after, BodiesPerPage, cancellationToken).ConfigureAwait(false);
            if (page.IsEmpty)
            {
                return new(null, 1, done, pace.Octets, findings);
            }

            after = page[^1].Id;
            await pace.AddAsync(0, 1, cancellationToken).ConfigureAwait(false);
            foreach (var some in page.Where(isWanted).Chunk(ParallelBodies))
            {
                var results = await Task.WhenAll(some.Select(body => Task.Run(() => TryAsync(body), cancellationToken)))
                    .ConfigureAwait(false);
                findings.AddRange(results.Select(static result => result.Finding).OfType<BodyFinding>());
                done.AddRange(some.Where((_, index) => results[index].IsDone).Select(static body => body.Id));
                var objects = some.Count(static body => body.Name is not null);
                await pace.AddAsync(some.Sum(static body => body.Octets), objects, cancellationToken)
                    .ConfigureAwait(false);
                if (IsOver())
                {
                    after = some[^1].Id;
                    break;
                }
            }
        }

        var position = await Rows.PositionAsync("body", after, cancellationToken).ConfigureAwait(false);
        return new(after, position, done, pace.Octets, findings);

        bool IsOver() => pace.IsStepOver || findings.Count >= FindingsPerStep;

        async Task<(bool IsDone, BodyFinding? Finding)> TryAsync(BodyForm body)
        {
            try
            {
                return (await work(body).ConfigureAwait(false), null);
            }
            catch (StoreUnavailableException failure) when (failure.IsBodyUnreadable())
            {
                var fault = (ObjectStoreException)failure.InnerException!;
                var finding = await BodyFinding.OfAsync(Rows.Engine, body, fault, cancellationToken)
                    .ConfigureAwait(false);
                return (false, finding);
            }
        }
    }
}
