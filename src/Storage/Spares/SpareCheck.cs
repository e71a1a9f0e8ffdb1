using MailCluster.Actors.Storage;
using MailCluster.Objects;
using MailCluster.Storage.ObjectStorage;
using Microsoft.Extensions.Logging;

namespace MailCluster.Storage.Spares;

/// <summary>
/// Compares a spare with its object. It drops the spare only after the lag, and only if the object is intact. Otherwise
/// it writes the object again, and the lag starts again.
/// </summary>
/// <param name="bucket">The object store itself, which does not read spares.</param>
internal sealed class SpareCheck(
    ISqlEngine engine, SpareStore spares, IObjectStore bucket, ObjectCache files, TimeProvider time, ILogger log)
{
    /// <summary>A spare whose check has failed waits for this time, so that it does not hold up the others.</summary>
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMinutes(1);

    /// <summary>The caller must have checked that this database owns the bucket.</summary>
    /// <exception cref="StoreUnavailableException">The spare stays, and is checked again.</exception>
    public async Task RunAsync(Spare spare, CancellationToken cancellationToken)
    {
        try
        {
            await CheckAsync(spare, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is ObjectStoreException or IOException or UnauthorizedAccessException)
        {
            await spares.PostponeAsync(spare, time.GetUtcNow() + RetryAfter, cancellationToken).ConfigureAwait(false);
            throw new StoreUnavailableException(failure.Message, failure);
        }
    }

    private async Task CheckAsync(Spare spare, CancellationToken cancellationToken)
    {
        var isNeeded = await IsNeededAsync(spare, cancellationToken).ConfigureAwait(false);
        if (isNeeded && !await IsIntactAsync(spare, cancellationToken).ConfigureAwait(false))
        {
            await PutBackAsync(spare, cancellationToken).ConfigureAwait(false);
        }
        else if (time.GetUtcNow() < spare.Since + spares.Lag)
        {
            await spares.PostponeAsync(spare, spare.Since + spares.Lag, cancellationToken).ConfigureAwait(false);
        }
        else
        {
            await spares.DropAsync(spare, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>No commit has used an incomplete spare's object. An unknown object was deleted on purpose.</summary>
    private async Task<bool> IsNeededAsync(Spare spare, CancellationToken cancellationToken)
    {
        if (await spares.FindSizeAsync(spare.Name, cancellationToken).ConfigureAwait(false) is null)
        {
            return false;
        }

        var unknown = await engine.ReadAsync(
            session => LooseObjects.FindUnknownAsync(session, [spare.Name]), cancellationToken).ConfigureAwait(false);
        return unknown.Length == 0;
    }

    private async Task<bool> IsIntactAsync(Spare spare, CancellationToken cancellationToken)
    {
        for (var start = 0L; start < spare.Octets; start += SpareStore.PieceOctets)
        {
            var octets = (int)Math.Min(SpareStore.PieceOctets, spare.Octets - start);
            var stored = new MemoryStream(octets);
            var size = await bucket.GetAsync(spare.Name, start, octets, stored, cancellationToken)
                .ConfigureAwait(false);
            if (size != spare.Octets)
            {
                return false;
            }

            var kept = new MemoryStream(octets);
            _ = await spares.TryCopyAsync(spare.Name, start, start + octets, kept, cancellationToken)
                .ConfigureAwait(false);
            if (!BytesOf(stored).SequenceEqual(BytesOf(kept)))
            {
                return false;
            }
        }

        return true;

        static ReadOnlySpan<byte> BytesOf(MemoryStream stream) => stream.GetBuffer().AsSpan(0, (int)stream.Length);
    }

    private async Task PutBackAsync(Spare spare, CancellationToken cancellationToken)
    {
        await using var file = files.CreateUnnamedFile();
        if (!await spares.TryCopyAsync(spare.Name, 0, spare.Octets, file, cancellationToken).ConfigureAwait(false))
        {
            // Another node has dropped the spare.
            return;
        }

        await file.FlushAsync(cancellationToken).ConfigureAwait(false);
        await bucket.PutAsync(spare.Name, file, cancellationToken).ConfigureAwait(false);
        SpareLog.PutBack(log, spare.Name);

        var now = time.GetUtcNow();
        var wait = spares.Lag > TimeSpan.Zero ? spares.Lag : RetryAfter;
        await spares.PostponeAsync(spare with { Since = now }, now + wait, cancellationToken).ConfigureAwait(false);
    }
}
