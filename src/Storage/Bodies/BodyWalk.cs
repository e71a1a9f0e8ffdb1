using MailCluster.Actors.Storage;

namespace MailCluster.Storage.Bodies;

/// <summary>A body that could not be moved or did not pass the audit.</summary>
/// <param name="Mailboxes">Some of the users who have the message.</param>
internal sealed record BodyFinding(BodyForm Body, ObjectFault Fault, string Problem, IReadOnlyList<string> Mailboxes);

/// <param name="Next">The id after which the next step continues, or null at the end.</param>
/// <param name="Position">How far the walk has come, from 0 to 1.</param>
/// <param name="Bodies">The number of bodies that were moved or checked in this step.</param>
internal sealed record WalkStep(
    long? Next, double Position, long Bodies, long Octets, IReadOnlyList<BodyFinding> Findings);

/// <summary>
/// Moves or checks all bodies in the order of their ids, in steps of a few seconds. It keeps no state between steps,
/// so any node can run the next one, and a repeated step does no harm.
/// </summary>
internal sealed class BodyWalk(BodyStorage storage, TimeProvider time)
{
    private const long BodiesPerPage = 1000;
    private const int ParallelBodies = 4;
    private const int FindingsPerStep = 100;

    private const string ListMailboxes =
        "SELECT DISTINCT a.local_part || '@' || d.name FROM (SELECT mailbox FROM message WHERE body = $1 UNION ALL "
        + "SELECT mailbox FROM body_tail t JOIN message c ON c.body = t.body WHERE t.source = $1 LIMIT 10) m "
        + "JOIN account a ON a.id = abs(m.mailbox) JOIN domain d ON d.id = a.domain";

    private static readonly TimeSpan StepTime = TimeSpan.FromSeconds(2);

    private BodyRows Rows => storage.Bodies.Rows;

    /// <param name="octetsPerSecond">Limits the speed, counted in the original size of the messages.</param>
    public Task<WalkStep> MoveAsync(bool toObjects, long after, long octetsPerSecond, CancellationToken stop) =>
        StepAsync(
            after, octetsPerSecond, body => storage.Mover.NeedsMove(body, toObjects),
            body => storage.Mover.MoveAsync(body, toObjects, stop), stop);

    /// <param name="isQuick">Only compares the sizes of objects, without reading them.</param>
    public Task<WalkStep> AuditAsync(bool isQuick, long after, long octetsPerSecond, CancellationToken stop) =>
        StepAsync(
            after, isQuick ? long.MaxValue : octetsPerSecond, body => isQuick ? body.Name is not null : body.IsSealed,
            body => CheckAsync(body, isQuick, stop), stop);

    private async Task<bool> CheckAsync(BodyForm body, bool isQuick, CancellationToken cancellationToken)
    {
        if (await Rows.FindAsync(body.Id, 0, 0, cancellationToken).ConfigureAwait(false) is not { IsSealed: true } row)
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
        var (since, bodies, octets, findings) = (time.GetTimestamp(), 0L, 0L, new List<BodyFinding>());
        while (!IsOver())
        {
            var page = await Rows.ListFormsAsync(after, BodiesPerPage, cancellationToken).ConfigureAwait(false);
            if (page.IsEmpty)
            {
                return new(null, 1, bodies, octets, findings);
            }

            after = page[^1].Id;
            foreach (var some in page.Where(isWanted).Chunk(ParallelBodies))
            {
                var results = await Task.WhenAll(some.Select(body => Task.Run(() => TryAsync(body), cancellationToken)))
                    .ConfigureAwait(false);
                findings.AddRange(results.Select(static result => result.Finding).OfType<BodyFinding>());
                bodies += results.Count(static result => result.IsDone);
                octets += some.Sum(static body => body.Octets);
                var ahead = TimeSpan.FromSeconds((double)octets / octetsPerSecond) - time.GetElapsedTime(since);
                await Task.Delay(ahead > TimeSpan.Zero ? ahead : default, time, cancellationToken)
                    .ConfigureAwait(false);
                if (IsOver())
                {
                    after = some[^1].Id;
                    break;
                }
            }
        }

        return new(
            after, await Rows.PositionAsync(after, cancellationToken).ConfigureAwait(false), bodies, octets, findings);

        bool IsOver() => time.GetElapsedTime(since) > StepTime || findings.Count >= FindingsPerStep;

        async Task<(bool IsDone, BodyFinding? Finding)> TryAsync(BodyForm body)
        {
            try
            {
                return (await work(body).ConfigureAwait(false), null);
            }
            catch (StoreUnavailableException failure) when (
                failure.InnerException is ObjectStoreException { Fault: not ObjectFault.Unavailable } lost)
            {
                var mailboxes = await Rows.Engine.ReadAsync(
                    session => session.ListAsync(ListMailboxes, static row => row.Text(0), body.Id), cancellationToken)
                    .ConfigureAwait(false);
                return (false, new(body, lost.Fault, lost.Message, mailboxes));
            }
        }
    }
}
