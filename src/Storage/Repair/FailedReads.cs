using MailCluster.Actors.Runtime;
using MailCluster.Actors.Storage;
using MailCluster.Storage.ObjectStorage;
using Microsoft.Extensions.Logging;

namespace MailCluster.Storage.Repair;

/// <summary>
/// Decides what a read that found its body missing or damaged may tell the client (invariant I19). It records the
/// fault as a suspicion, and only <see cref="FaultChecker"/> turns that into a loss.
/// </summary>
internal sealed class FailedReads(ISqlEngine engine, TimeProvider time, ILogger log)
{
    /// <summary>The check of one body of a missing pack finds the others, so their reads write nothing.</summary>
    private readonly BoundedCache<string, bool> _missing = new(4096, TimeSpan.FromMinutes(1), time);

    /// <summary>Raised when this node has recorded a fault.</summary>
    public event Action? Recorded;

    /// <summary>Returns the failure with the state that its fault has reached.</summary>
    /// <exception cref="StoreUnavailableException">The database is unavailable.</exception>
    public async ValueTask<ObjectStoreException> JudgeAsync(
        BodyRow row, ObjectStoreException failure, CancellationToken cancellationToken)
    {
        var known = await engine.ReadByIndexAsync(session => BodyFaults.FindAsync(session, row.Id), cancellationToken)
            .ConfigureAwait(false);
        var isOwnObjectLost = known is { IsLost: true } && known.Place == row.Name;
        if (known is not null && (known.Place == failure.Place || isOwnObjectLost))
        {
            return new(failure.Fault, failure.Message, failure) { Place = failure.Place, State = known.State };
        }

        if (!_missing.TryGet(failure.Place, out _))
        {
            await RecordAsync(row.Id, failure, cancellationToken).ConfigureAwait(false);
        }

        return failure;
    }

    private async Task RecordAsync(long body, ObjectStoreException failure, CancellationToken cancellationToken)
    {
        var isNew = await engine.WriteBookkeepingAsync(
            session => BodyFaults.RecordAsync(session, body, failure, time.GetUtcNow()), cancellationToken)
            .ConfigureAwait(false);
        if (failure is { Fault: ObjectFault.Missing, State: FaultState.Suspected })
        {
            _missing.Set(failure.Place, true);
        }

        if (isNew && failure.State == FaultState.Suspected)
        {
            BodyLog.Suspected(log, body, failure.Message);
        }

        Recorded?.Invoke();
    }
}
