using MailCluster.Actors.Storage;
using MailCluster.Objects;
using MailCluster.Storage.ColdMail;
using MailCluster.Storage.ObjectStorage;

namespace MailCluster.Storage.Repair;

/// <summary>
/// Reads and authenticates bodies where they are stored, without the node's caches. It keeps the last pack, so that the
/// bodies of one pack share a request. Use a new instance for each round of checks, and one check at a time.
/// </summary>
internal sealed class BodyCheck(BodyRows rows, FrameReader frames, IKeyWrapper keys)
{
    private (string Name, Task<ReadOnlyMemory<byte>> Frames)? _lastPack;

    /// <summary>The requests to the object store so far.</summary>
    public int Requests { get; private set; }

    /// <summary>The bytes that those requests have asked for.</summary>
    public long Octets { get; private set; }

    /// <summary>Returns null if the body is readable, or does not exist. An outage is returned as a fault.</summary>
    /// <exception cref="StoreUnavailableException">The database or the local disk is unavailable.</exception>
    public async Task<ObjectStoreException?> FindFaultAsync(long body, CancellationToken cancellationToken)
    {
        var row = await rows.FindAsync(body, 0, 0, cancellationToken).ConfigureAwait(false);
        if (row is null)
        {
            return null;
        }

        try
        {
            await CheckAsync(row, cancellationToken).ConfigureAwait(false);
            return null;
        }
        catch (ObjectStoreException failure)
        {
            // The earlier place of a body that has been moved or deleted meanwhile may rightly be gone.
            var now = await rows.FindAsync(body, 0, 0, cancellationToken).ConfigureAwait(false);
            if (now is not null && now.IsAtPlaceOf(row))
            {
                return failure;
            }

            return await FindFaultAsync(body, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new StoreUnavailableException($"A temporary file cannot be written: {failure.Message}", failure);
        }
    }

    private async Task CheckAsync(BodyRow row, CancellationToken cancellationToken)
    {
        if (!row.IsSealed)
        {
            await CheckChunksAsync(row, cancellationToken).ConfigureAwait(false);
            return;
        }

        var opened = await OpenAsync(row, cancellationToken).ConfigureAwait(false);
        if (row.Name is not null)
        {
            Requests++;
            Octets += opened.StoredOctets;
            await frames.CheckAsync(opened, row.Name, isQuick: false, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>A body with a tail has no chunks. The fault of its source is recorded under the source.</summary>
    private async Task CheckChunksAsync(BodyRow row, CancellationToken cancellationToken)
    {
        if (row.Tail is not null)
        {
            return;
        }

        var sequence = 1;
        for (long at = row.HeadOctets; at < row.Octets; at += BodyLayout.ChunkOctets)
        {
            var part = await rows.FindChunkAsync(row.Id, sequence++, 0, 1, cancellationToken).ConfigureAwait(false);
            if (part is not { Length: > 0 })
            {
                throw BodyRowReader.MissingChunk();
            }
        }
    }

    private async Task<SealedBody> OpenAsync(BodyRow row, CancellationToken cancellationToken)
    {
        if (row.Pack is not { } place)
        {
            return await frames.OpenAsync(row, cancellationToken).ConfigureAwait(false);
        }

        await frames.RequireKeyAsync(cancellationToken).ConfigureAwait(false);
        if (_lastPack?.Name != place.Name)
        {
            Requests++;
            Octets += place.PackOctets;
            var download = frames.Objects.ReadPackAsync(place.Name, 0, (int)place.PackOctets, cancellationToken);
            _lastPack = (place.Name, download);
        }

        var pack = await _lastPack.Value.Frames.ConfigureAwait(false);
        return place.Open(row.Id, row.Head, place.CutFrom(pack).Span, keys);
    }
}
