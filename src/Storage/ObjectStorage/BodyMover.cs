using MailCluster.Actors.Storage;
using MailCluster.Objects;

namespace MailCluster.Storage.ObjectStorage;

/// <summary>
/// Rewrites committed bodies in another form while they are in use. A body keeps its id, so no message changes. The
/// new form is complete before one transaction switches to it, so a move can be interrupted at any point.
/// </summary>
/// <param name="sealsAll">Bodies in the database are to be sealed.</param>
internal sealed class BodyMover(
    SealedBodyStore bodies, FrameWriter writer, bool sealsAll, ObjectMetrics metrics, TimeProvider time)
{
    /// <summary>Returns true if the body is not yet stored as the direction and the settings require.</summary>
    public bool NeedsMove(BodyForm body, bool toObjects)
    {
        if (body.IsPacked)
        {
            return !toObjects;
        }

        var isObject = body.Name is { } name && !ObjectNames.IsInDatabase(name);
        return toObjects && body.Octets > BodyLayout.HeadOctetsMax ? !isObject
            : isObject || (body.IsSealed ? !sealsAll && !toObjects : sealsAll);
    }

    /// <returns>False if the body was changed or deleted meanwhile.</returns>
    /// <exception cref="StoreUnavailableException">The body stays as it was.</exception>
    public async Task<bool> MoveAsync(BodyForm body, bool toObjects, CancellationToken cancellationToken)
    {
        try
        {
            var isLarge = body.Octets > BodyLayout.HeadOctetsMax;
            var isMoved = await (
                !sealsAll && !(toObjects && isLarge) ? UnsealAsync(body, cancellationToken)
                : !writer.Keys.CanSeal ? throw new StoreUnavailableException("Some nodes lack the master key.")
                : isLarge ? SealLargeAsync(body, toObjects, cancellationToken)
                : SealSmallAsync(body, cancellationToken)).ConfigureAwait(false);
            metrics.Moved.Add(isMoved ? 1 : 0);
            return isMoved;
        }
        catch (Exception failure) when (failure is ObjectStoreException or IOException or UnauthorizedAccessException)
        {
            throw new StoreUnavailableException(failure.Message, failure);
        }
        catch (StoreUnavailableException)
        {
            if (await bodies.Rows.FindFormAsync(body.Id, cancellationToken).ConfigureAwait(false) == body)
            {
                throw;
            }

            return false;
        }
    }

    private async Task<bool> SealSmallAsync(BodyForm body, CancellationToken cancellationToken)
    {
        var whole = await ReadAsync(body, 0, (int)body.Octets, cancellationToken).ConfigureAwait(false);
        return await bodies.Rows.ReplaceAsync(
            body, SealedBody.SealWhole(body.Id, whole, writer.Keys), BodyRows.Sealed, null, time.GetUtcNow(),
            cancellationToken).ConfigureAwait(false);
    }

    private async Task<bool> SealLargeAsync(BodyForm body, bool toObjects, CancellationToken cancellationToken)
    {
        using var file = await writer.SealAsync(
            body.Id, body.Octets, (offset, destination) => FillAsync(body, offset, destination, cancellationToken))
            .ConfigureAwait(false);
        var name = await (toObjects
            ? writer.PutStoredAsync(file, cancellationToken)
            : writer.InsertAsync(file, null, cancellationToken)).ConfigureAwait(false);
        return await bodies.Rows.ReplaceAsync(
            body, file.Descriptor, BodyRows.Sealed, name, time.GetUtcNow(), cancellationToken).ConfigureAwait(false);
    }

    private async Task<bool> UnsealAsync(BodyForm body, CancellationToken cancellationToken)
    {
        var chunks = 0;
        for (long at = BodyLayout.HeadOctetsMax; at < body.Octets; at += BodyLayout.ChunkOctets)
        {
            var chunk = await ReadAsync(body, at, BodyLayout.ChunkOctets, cancellationToken).ConfigureAwait(false);
            if (!await bodies.Rows.InsertChunkAsync(body, ++chunks, chunk, cancellationToken).ConfigureAwait(false))
            {
                return false;
            }
        }

        var head = await ReadAsync(body, 0, BodyLayout.HeadOctetsMax, cancellationToken).ConfigureAwait(false);
        return await bodies.Rows.ReplaceAsync(body, head, chunks, null, time.GetUtcNow(), cancellationToken)
            .ConfigureAwait(false);
    }

    private async Task<byte[]> ReadAsync(BodyForm body, long offset, int octetsMax, CancellationToken stop)
    {
        var octets = new byte[Math.Min(octetsMax, body.Octets - offset)];
        await FillAsync(body, offset, octets, stop).ConfigureAwait(false);
        return octets;
    }

    private async ValueTask FillAsync(BodyForm body, long offset, Memory<byte> destination, CancellationToken stop)
    {
        if (await bodies.Reader.ReadAsync(body.Id, offset, destination, stop).ConfigureAwait(false)
            != destination.Length)
        {
            throw new StoreUnavailableException($"Body {body.Id} is shorter than its row says.");
        }
    }
}
