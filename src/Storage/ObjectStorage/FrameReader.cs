using System.Buffers;
using System.Security.Cryptography;
using MailCluster.Actors.Storage;
using MailCluster.Objects;
using MailCluster.Storage.ColdMail;

namespace MailCluster.Storage.ObjectStorage;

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

    /// <summary>Null if this node has no object store.</summary>
    public ObjectStoreState? State { get; init; }

    /// <summary>Null if this node has no object store.</summary>
    public PackReader? Packs { get; init; }

    public IObjectStore Objects => objects ?? throw NoObjectStore();

    public async ValueTask<SealedBody> OpenAsync(BodyRow row, CancellationToken cancellationToken)
    {
        await RequireKeyAsync(cancellationToken).ConfigureAwait(false);
        return await OpenAsync(row.Id, row.Head, row.Pack, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Throws if the master key was discarded, but not if only this node lacks it.</summary>
    public async ValueTask RequireKeyAsync(CancellationToken cancellationToken)
    {
        if (!keys.HasKey && await IsKeyDiscardedAsync(cancellationToken).ConfigureAwait(false))
        {
            throw ObjectStoreException.OfDatabase(ObjectFault.Damaged, "Its master key was discarded.");
        }
    }

    /// <param name="head">The descriptor, or only its header if the body is packed.</param>
    public ValueTask<SealedBody> OpenAsync(long body, byte[] head, PackPlace? pack, CancellationToken cancellationToken)
    {
        if (pack is null)
        {
            return new(Open(body, head));
        }

        var packs = Packs ?? throw NoObjectStore();
        return packs.OpenAsync(body, head, pack, cancellationToken);
    }

    public SealedBody Open(long body, byte[] descriptor)
    {
        try
        {
            return SealedBody.Open(body, descriptor, keys);
        }
        catch (CryptographicException failure)
        {
            throw ObjectStoreException.OfDatabase(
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
            if (!_recent.TryRead(name!, frame, within, part.Span))
            {
                await ReadFrameAsync(new(body, name!, frame, within, part), cancellationToken).ConfigureAwait(false);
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
            await CheckSizeAsync(name, body.StoredOctets, cancellationToken).ConfigureAwait(false);
        }
        else
        {
            _ = Objects;
            await using var file = cache!.CreateUnnamedFile();
            await DownloadAsync(body, name, file, cancellationToken).ConfigureAwait(false);
        }
    }

    public async Task CheckSizeAsync(string name, long octets, CancellationToken cancellationToken) =>
        CheckSize(octets, name, await Objects.SizeAsync(name, cancellationToken).ConfigureAwait(false));

    private static ObjectStoreException NoObjectStore() =>
        new(ObjectFault.Unavailable, "It is in an object store, and Store.Objects is not set on this node.");

    private static void CheckSize(long expected, string name, long? size)
    {
        if (size is null)
        {
            throw ObjectStoreException.OfObject(ObjectFault.Missing, name, $"The object {name} is missing.");
        }

        if (size != expected)
        {
            var problem = FormattableString.Invariant($"The object {name} has {size} bytes instead of {expected}.");
            throw ObjectStoreException.OfObject(ObjectFault.Damaged, name, problem);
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
            var problem = $"The object {name} has been altered.";
            throw ObjectNames.IsInDatabase(name)
                ? ObjectStoreException.OfDatabase(ObjectFault.Damaged, problem, failure)
                : ObjectStoreException.OfObject(ObjectFault.Damaged, name, problem, failure);
        }
    }

    private async ValueTask<bool> IsKeyDiscardedAsync(CancellationToken cancellationToken) =>
        await rows.Engine.ReadAsync(
            static session => session.NumberAsync("SELECT count(*) FROM data_key"), cancellationToken)
            .ConfigureAwait(false) == 0;

    /// <summary>Holds no buffer while it waits for the database, a download or its turn.</summary>
    private async ValueTask ReadFrameAsync(FramePart part, CancellationToken cancellationToken)
    {
        var (body, name) = (part.Body, part.Name);
        if (ObjectNames.IsInDatabase(name))
        {
            var row = await FindInDatabaseAsync(name, part.Frame, cancellationToken).ConfigureAwait(false);
            Authenticate(name, () => Fill(part, row));
            return;
        }

        var isHit = TryReadCached(part);
        metrics?.CacheRead(isHit);
        if (!isHit && !(cache is not null
            && await cache.FillAsync(
                name, body.StoredOctets, file => DownloadAsync(body, name, file, CancellationToken.None))
                .WaitAsync(cancellationToken).ConfigureAwait(false)
            && TryReadCached(part)))
        {
            await ReadRangeAsync(part, cancellationToken).ConfigureAwait(false);
        }
    }

    private bool TryReadCached(FramePart part)
    {
        var (start, octets) = part.Body.StoredRange(part.Frame);
        using var buffer = MemoryPool<byte>.Shared.Rent(octets);
        var stored = buffer.Memory.Span[..octets];
        if (cache?.TryRead(part.Name, start, stored) != true)
        {
            return false;
        }

        try
        {
            Fill(part, stored);
            return true;
        }
        catch (CryptographicException)
        {
            // Only the local copy is damaged.
            cache.Remove(part.Name);
            return false;
        }
    }

    private async Task ReadRangeAsync(FramePart part, CancellationToken cancellationToken)
    {
        await RangeRequests.BeginAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            // After a failure the buffer stays out of the pool, because a request that timed out may still write to it.
            var (start, octets) = part.Body.StoredRange(part.Frame);
            var stored = ArrayPool<byte>.Shared.Rent(octets);
            CheckSize(
                part.Body.StoredOctets, part.Name,
                await Objects.GetAsync(part.Name, start, octets, new MemoryStream(stored, 0, octets), cancellationToken)
                    .ConfigureAwait(false));
            Authenticate(part.Name, () => Fill(part, stored.AsSpan(0, octets)));
            ArrayPool<byte>.Shared.Return(stored);
        }
        finally
        {
            RangeRequests.End();
        }
    }

    /// <summary>Opens a frame. If only a part of it is wanted, it is kept for the reads that follow.</summary>
    private void Fill(FramePart part, Span<byte> stored)
    {
        using var cipher = part.Body.NewCipher();
        var octets = part.Body.PlainRange(part.Frame).Octets;
        if (part.Destination.Length == octets)
        {
            cipher.Open(part.Frame, stored, part.Destination.Span);
            return;
        }

        using var buffer = MemoryPool<byte>.Shared.Rent(octets);
        var plain = buffer.Memory.Span[..octets];
        cipher.Open(part.Frame, stored, plain);
        _recent.Keep(part.Name, part.Frame, plain);
        plain.Slice(part.Offset, part.Destination.Length).CopyTo(part.Destination.Span);
    }

    private async Task DownloadAsync(SealedBody body, string name, Stream file, CancellationToken cancellationToken)
    {
        CheckSize(
            body.StoredOctets, name,
            await Objects.GetAsync(name, 0, body.StoredOctets, file, cancellationToken).ConfigureAwait(false));
        Authenticate(name, () => body.ReadFrames(file, null));
    }

    private async ValueTask<byte[]> FindInDatabaseAsync(string name, int frame, CancellationToken cancellationToken) =>
        await rows.FindFrameAsync(name, frame, cancellationToken).ConfigureAwait(false)
        ?? throw ObjectStoreException.OfDatabase(ObjectFault.Missing, $"A frame of {name} is missing in the database.");

    /// <param name="Offset">Where the wanted bytes start in the opened frame.</param>
    private readonly record struct FramePart(
        SealedBody Body, string Name, int Frame, int Offset, Memory<byte> Destination);
}
