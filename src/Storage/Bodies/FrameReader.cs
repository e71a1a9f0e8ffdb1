using System.Buffers;
using System.Security.Cryptography;
using MailCluster.Actors.Storage;
using MailCluster.Objects;

namespace MailCluster.Storage.Bodies;

/// <summary>
/// Reads sealed bodies from the database, the disk cache or the object store. An object that fits into the cache is
/// fetched with one request and checked whole before its first byte is used. Others are read by range.
/// </summary>
/// <remarks>Every method throws <see cref="ObjectStoreException"/> if the bytes cannot be produced.</remarks>
/// <param name="objects">Null if this node has no object store.</param>
internal sealed class FrameReader(
    BodyRows rows, BodyKeys keys, IObjectStore? objects = null, ObjectCache? cache = null,
    ObjectMetrics? metrics = null)
{
    private readonly RecentFrames _recent = new();

    public ObjectMetrics? Metrics => metrics;

    public SealedBody Open(long body, byte[] descriptor)
    {
        try
        {
            return SealedBody.Open(body, descriptor, keys);
        }
        catch (CryptographicException failure)
        {
            throw new ObjectStoreException(
                ObjectFault.Damaged, $"Its row cannot be decrypted: {failure.Message}", failure);
        }
    }

    /// <summary>Works like <see cref="IBodyStore.ReadAsync"/>.</summary>
    public async ValueTask<int> ReadAsync(
        SealedBody body, string? name, long offset, Memory<byte> destination, CancellationToken cancellationToken)
    {
        var wanted = (int)Math.Clamp(body.Octets - offset, 0, destination.Length);
        var done = (int)Math.Clamp(body.Inline.Length - offset, 0, wanted);
        body.Inline.AsMemory((int)Math.Min(offset, body.Inline.Length), done).CopyTo(destination);
        while (done < wanted)
        {
            var frame = body.FrameAt(offset + done);
            var (start, octets) = body.PlainRange(frame);
            var within = (int)(offset + done - start);
            var part = destination.Slice(done, Math.Min(wanted - done, octets - within));
            if (part.Length == octets)
            {
                await OpenFrameAsync(body, name!, frame, part, cancellationToken).ConfigureAwait(false);
            }
            else if (!_recent.TryRead(name!, frame, within, part.Span))
            {
                using var plain = MemoryPool<byte>.Shared.Rent(octets);
                await OpenFrameAsync(body, name!, frame, plain.Memory[..octets], cancellationToken)
                    .ConfigureAwait(false);
                _recent.Keep(name!, frame, plain.Memory.Span[..octets]);
                plain.Memory.Slice(within, part.Length).CopyTo(part);
            }

            done += part.Length;
        }

        return wanted;
    }

    /// <summary>Checks a body's frames where they are stored, without using any cache.</summary>
    /// <param name="isQuick">Only compares the size of an object.</param>
    public async Task CheckAsync(SealedBody body, string name, bool isQuick, CancellationToken cancellationToken)
    {
        if (ObjectNames.IsInDatabase(name))
        {
            using var cipher = body.NewCipher();
            for (var frame = 1; frame <= (isQuick ? 1 : body.Frames); frame++)
            {
                var stored = await FindInDatabaseAsync(name, frame, cancellationToken).ConfigureAwait(false);
                Authenticate(name, () => cipher.Decrypt(frame, stored));
            }
        }
        else if (isQuick)
        {
            CheckSize(body, name, await Objects.SizeAsync(name, cancellationToken).ConfigureAwait(false));
        }
        else
        {
            _ = Objects;
            await using var file = cache!.CreateUnnamedFile();
            await DownloadAsync(body, name, file, cancellationToken).ConfigureAwait(false);
        }
    }

    private IObjectStore Objects => objects ?? throw new ObjectStoreException(
        ObjectFault.Unavailable, "It is in an object store, and Store.Objects is not set on this node.");

    private static void CheckSize(SealedBody body, string name, long? size)
    {
        if (size != body.StoredOctets)
        {
            throw size is null ? new ObjectStoreException(ObjectFault.Missing, $"The object {name} is missing.")
                : new ObjectStoreException(
                    ObjectFault.Damaged,
                    FormattableString.Invariant($"The object {name} has {size} bytes instead of {body.StoredOctets}."));
        }
    }

    private static void Authenticate(string name, Action decrypt)
    {
        try
        {
            decrypt();
        }
        catch (CryptographicException failure)
        {
            throw new ObjectStoreException(ObjectFault.Damaged, $"The object {name} has been altered.", failure);
        }
    }

    private async ValueTask OpenFrameAsync(
        SealedBody body, string name, int frame, Memory<byte> plain, CancellationToken cancellationToken)
    {
        using var cipher = body.NewCipher();
        if (ObjectNames.IsInDatabase(name))
        {
            var row = await FindInDatabaseAsync(name, frame, cancellationToken).ConfigureAwait(false);
            Authenticate(name, () => cipher.Open(frame, row, plain.Span));
            return;
        }

        var (start, octets) = body.StoredRange(frame);
        var stored = ArrayPool<byte>.Shared.Rent(octets);
        var isHit = cache?.TryRead(name, start, stored.AsSpan(0, octets)) == true;
        metrics?.CacheRead(isHit);
        if (isHit || (cache is not null
            && await cache.FillAsync(
                name, body.StoredOctets, file => DownloadAsync(body, name, file, CancellationToken.None))
                .WaitAsync(cancellationToken).ConfigureAwait(false)
            && cache.TryRead(name, start, stored.AsSpan(0, octets))))
        {
            try
            {
                cipher.Open(frame, stored.AsSpan(0, octets), plain.Span);
                ArrayPool<byte>.Shared.Return(stored);
                return;
            }
            catch (CryptographicException)
            {
                // Only the local copy is damaged.
                cache!.Remove(name);
            }
        }

        // After a failure the buffer stays out of the pool, because a request that timed out may still write to it.
        CheckSize(
            body, name,
            await Objects.GetAsync(name, start, octets, new MemoryStream(stored, 0, octets), cancellationToken)
                .ConfigureAwait(false));
        Authenticate(name, () => cipher.Open(frame, stored.AsSpan(0, octets), plain.Span));
        ArrayPool<byte>.Shared.Return(stored);
    }

    private async Task DownloadAsync(SealedBody body, string name, Stream file, CancellationToken cancellationToken)
    {
        CheckSize(
            body, name,
            await Objects.GetAsync(name, 0, body.StoredOctets, file, cancellationToken).ConfigureAwait(false));
        Authenticate(name, () => body.ReadFrames(file, null));
    }

    private async ValueTask<byte[]> FindInDatabaseAsync(string name, int frame, CancellationToken cancellationToken) =>
        await rows.FindFrameAsync(name, frame, cancellationToken).ConfigureAwait(false)
            ?? throw new ObjectStoreException(ObjectFault.Missing, $"A frame of {name} is missing in the database.");
}
