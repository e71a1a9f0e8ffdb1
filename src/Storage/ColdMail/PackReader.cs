using MailCluster.Actors.Runtime;
using MailCluster.Actors.Storage;
using MailCluster.Objects;
using MailCluster.Storage.ObjectStorage;

namespace MailCluster.Storage.ColdMail;

/// <summary>
/// Opens packed bodies with few requests. One body takes one request for its range. When several bodies of a pack are
/// wanted, the whole pack is fetched into the disk cache, or a large window of it if the cache cannot hold it.
/// </summary>
internal sealed class PackReader(
    IObjectStore objects, IKeyWrapper keys, ObjectCache cache, ObjectMetrics metrics, PendingWork prefetches,
    TimeProvider time)
{
    /// <summary>From this many wanted bodies of a pack within a minute, the client is expected to read on.</summary>
    private const int BulkFrom = 4;

    private const int WindowOctets = 512 * 1024;

    /// <summary>A window reaches this far into the next, to include the last body that begins in it.</summary>
    private const int OverlapOctets = BodyLayout.HeadOctetsMax;

    /// <summary>The most requests that one batch of bodies starts ahead of its reads.</summary>
    private const int PrefetchesMax = 16;

    /// <summary>The count of misses that keeps a truncated pack from being downloaded again and again.</summary>
    private const int NoBulk = int.MinValue;

    private readonly BoundedCache<string, int> _misses = new(4096, TimeSpan.FromMinutes(1), time);
    private readonly RecentRanges _ranges = new();
    private readonly Lock _starting = new();

    /// <summary>Starts the requests for bodies that are about to be opened, so that they run in parallel.</summary>
    public void Prefetch(IEnumerable<PackPlace> places)
    {
        var wanted = new List<PackPlace>();
        foreach (var ofPack in places.GroupBy(static place => place.Name))
        {
            if (cache.Contains(ofPack.Key))
            {
                continue;
            }

            var count = ofPack.Count();
            if (count >= BulkFrom)
            {
                _ = CountMisses(ofPack.Key, count);
                wanted.Add(ofPack.First());
            }
            else
            {
                wanted.AddRange(ofPack);
            }
        }

        foreach (var place in wanted.Take(PrefetchesMax))
        {
            prefetches.Add(PrefetchAsync(place));
        }
    }

    /// <param name="header">The head of the body's row.</param>
    /// <exception cref="ObjectStoreException">The bytes cannot be produced.</exception>
    public async ValueTask<SealedBody> OpenAsync(
        long body, byte[] header, PackPlace place, CancellationToken cancellationToken)
    {
        try
        {
            var frame = await ReadAsync(place, cancellationToken).ConfigureAwait(false);
            return place.Open(body, header, frame.Span, keys);
        }
        catch (ObjectStoreException failure) when (failure.Fault == ObjectFault.Damaged)
        {
            // Only the local copy may be damaged, or the operator may have put the pack back since it was made.
            cache.Remove(place.Name);
            _ranges.Remove(place.Name);
        }

        var stored = await RequestAsync(place.Name, place.Start, place.Octets)
            .WaitAsync(cancellationToken).ConfigureAwait(false);
        return place.Open(body, header, place.CutFrom(stored, place.Start).Span, keys);
    }

    private async Task PrefetchAsync(PackPlace place)
    {
        try
        {
            _ = await ReadAsync(place, CancellationToken.None).ConfigureAwait(false);
        }
        catch (ObjectStoreException)
        {
            // The read that needs these bytes reports the failure.
        }
    }

    private async ValueTask<ReadOnlyMemory<byte>> ReadAsync(PackPlace place, CancellationToken cancellationToken)
    {
        if (TryReadCached(place) is { } cached)
        {
            metrics.CacheRead(isHit: true);
            return cached;
        }

        var range = _ranges.Find(place.Name, place.Start, place.Octets);
        if (range is null)
        {
            metrics.CacheRead(isHit: false);
            var isBulk = CountMisses(place.Name, 1) >= BulkFrom;
            if (isBulk && await TryReadThroughCacheAsync(place, cancellationToken).ConfigureAwait(false) is { } frame)
            {
                return frame;
            }

            range = JoinOrStartRequest(place, isBulk);
        }

        var content = await range.Content.WaitAsync(cancellationToken).ConfigureAwait(false);
        return place.CutFrom(content, range.Start);
    }

    private int CountMisses(string name, int added)
    {
        _ = _misses.TryGet(name, out var count);
        count = Math.Min(count + added, BulkFrom);
        _misses.Set(name, count);
        return count;
    }

    private byte[]? TryReadCached(PackPlace place)
    {
        if (!cache.Contains(place.Name))
        {
            return null;
        }

        var frame = new byte[place.Octets];
        return cache.TryRead(place.Name, place.Start, frame) ? frame : null;
    }

    /// <summary>Returns null if the cache cannot hold the pack, or the pack has the wrong size.</summary>
    private async Task<byte[]?> TryReadThroughCacheAsync(PackPlace place, CancellationToken cancellationToken)
    {
        try
        {
            _ = await cache.FillAsync(place.Name, place.PackOctets, file => DownloadAsync(place, file))
                .WaitAsync(cancellationToken).ConfigureAwait(false);
            return TryReadCached(place);
        }
        catch (ObjectStoreException failure) when (failure.Fault == ObjectFault.Damaged)
        {
            _misses.Set(place.Name, NoBulk);
            return null;
        }
    }

    private async Task DownloadAsync(PackPlace place, Stream file)
    {
        _ = await objects.GetAsync(place.Name, 0, place.PackOctets, file, CancellationToken.None).ConfigureAwait(false)
            ?? throw PackDownloads.Missing(place.Name);
        if (file.Length != place.PackOctets)
        {
            throw PackDownloads.Truncated(place.Name);
        }
    }

    /// <summary>A prefetch and the read that follows it get here at the same time, and must share a request.</summary>
    private ObjectRange JoinOrStartRequest(PackPlace place, bool isBulk)
    {
        lock (_starting)
        {
            return _ranges.Find(place.Name, place.Start, place.Octets) ?? StartRequest(place, isBulk);
        }
    }

    /// <summary>Windows are aligned, so that they also serve a client that reads the newest mail first.</summary>
    private ObjectRange StartRequest(PackPlace place, bool isBulk)
    {
        long start = place.Start;
        long end = place.End;
        if (isBulk)
        {
            start -= start % WindowOctets;
            end = Math.Max(end, Math.Min(start + WindowOctets + OverlapOctets, place.PackOctets));
        }

        var octets = (int)(end - start);
        var range = new ObjectRange(place.Name, start, octets, RequestAsync(place.Name, start, octets));
        _ranges.Add(range);
        return range;
    }

    /// <summary>Other readers may share the request, so it is never cancelled.</summary>
    private async Task<ReadOnlyMemory<byte>> RequestAsync(string name, long start, int octets)
    {
        await RangeRequests.BeginAsync(CancellationToken.None).ConfigureAwait(false);
        try
        {
            return await objects.ReadPackAsync(name, start, octets, CancellationToken.None).ConfigureAwait(false);
        }
        finally
        {
            RangeRequests.End();
        }
    }
}
