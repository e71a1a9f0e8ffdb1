using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using MailCluster.Actors.Storage;
using MailCluster.Objects;
using MailCluster.Storage.ColdMail;

namespace MailCluster.Storage.Repair;

/// <summary>Frame 0 of a packed body, which the body's key has authenticated.</summary>
internal sealed record FoundFrame(SealedBody Body, ReadOnlyMemory<byte> Frame, PackPlace Place);

/// <summary>
/// Looks for the frames of a sealed body at all their known places, in the bucket and in a copy of it. It uses no
/// cache, and returns only what the body's key authenticates.
/// </summary>
/// <remarks>
/// If no place has the frames, its methods throw <see cref="ObjectStoreException"/>. The fault is that of the first
/// place, or <see cref="ObjectFault.Unavailable"/> if one of the places did not answer.
/// </remarks>
/// <param name="stores">The bucket comes first.</param>
internal sealed class FrameSearch(ISqlEngine engine, IReadOnlyList<IObjectStore> stores, IKeyWrapper keys)
{
    /// <summary>One request asks for this many frames, which are at most 4 MiB.</summary>
    private const int FramesPerRequest = 32;

    /// <param name="header">The header of the body's descriptor, from its row or from a backup.</param>
    /// <param name="known">The place that the row or the backup names.</param>
    public async Task<FoundFrame> FindFirstAsync(
        long body, byte[] header, PackPlace known, CancellationToken cancellationToken)
    {
        var places = await engine.ReadAsync(
            session => ReplacedPacks.ListPlacesAsync(session, body, known), cancellationToken).ConfigureAwait(false);
        var attempts = stores.SelectMany(_ => places, static (store, place) => (Store: store, Place: place));
        return await FirstAsync(attempts, attempt => OpenAsync(attempt.Store, attempt.Place)).ConfigureAwait(false);

        async Task<FoundFrame> OpenAsync(IObjectStore store, PackPlace place)
        {
            var range = await store.ReadPackAsync(place.Name, place.Start, place.Octets, cancellationToken)
                .ConfigureAwait(false);
            var frame = place.CutFrom(range, place.Start);
            return new(place.Open(body, header, frame.Span, keys), frame, place);
        }
    }

    /// <summary>Returns the bytes of a large body, from the given frame of its own object to the end.</summary>
    public async IAsyncEnumerable<ReadOnlyMemory<byte>> ReadRestAsync(
        SealedBody body, string name, int first, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        foreach (var frames in Enumerable.Range(first, body.Frames - first + 1).Chunk(FramesPerRequest))
        {
            yield return await FirstAsync(stores, store => ReadAsync(store, body, name, frames, cancellationToken))
                .ConfigureAwait(false);
        }
    }

    /// <summary>Returns false if a frame of the body's own object is missing or damaged.</summary>
    public async Task<bool> HasRestAsync(SealedBody body, string name, CancellationToken cancellationToken)
    {
        try
        {
            _ = await ReadRestAsync(body, name, 1, cancellationToken).CountAsync(cancellationToken)
                .ConfigureAwait(false);
            return true;
        }
        catch (ObjectStoreException failure) when (failure.Fault != ObjectFault.Unavailable)
        {
            return false;
        }
    }

    private static async Task<TResult> FirstAsync<TPlace, TResult>(
        IEnumerable<TPlace> places, Func<TPlace, Task<TResult>> read)
    {
        ObjectStoreException? reported = null;
        foreach (var place in places)
        {
            try
            {
                return await read(place).ConfigureAwait(false);
            }
            catch (ObjectStoreException failure) when (reported is not null || failure.Fault != ObjectFault.Unavailable)
            {
                // An outage at the first place ends the search, because each further request would wait as long.
                reported = failure.Fault == ObjectFault.Unavailable ? failure : reported ?? failure;
            }
        }

        throw reported ?? new ObjectStoreException(
            ObjectFault.Unavailable, "It is in an object store, and Store.Objects is not set on this node.");
    }

    private static async Task<byte[]> ReadAsync(
        IObjectStore store, SealedBody body, string name, int[] frames, CancellationToken cancellationToken)
    {
        var start = body.StoredRange(frames[0]).Start;
        var octets = frames.Sum(frame => body.StoredRange(frame).Octets);
        using var stored = new MemoryStream(octets);
        var size = await store.GetAsync(name, start, octets, stored, cancellationToken).ConfigureAwait(false)
            ?? throw ObjectStoreException.OfObject(ObjectFault.Missing, name, $"The object {name} is missing.");
        if (size != body.StoredOctets || stored.Length != octets)
        {
            throw ObjectStoreException.OfObject(ObjectFault.Damaged, name, $"The object {name} has the wrong size.");
        }

        try
        {
            return Open(body, frames, stored.GetBuffer());
        }
        catch (CryptographicException failure)
        {
            throw ObjectStoreException.OfObject(
                ObjectFault.Damaged, name, $"The object {name} has been altered.", failure);
        }
    }

    private static byte[] Open(SealedBody body, int[] frames, Span<byte> stored)
    {
        using var cipher = body.NewCipher();
        var plain = new byte[frames.Sum(frame => body.PlainRange(frame).Octets)];
        var rest = plain.AsSpan();
        foreach (var frame in frames)
        {
            var storedOctets = body.StoredRange(frame).Octets;
            var plainOctets = body.PlainRange(frame).Octets;
            cipher.Open(frame, stored[..storedOctets], rest[..plainOctets]);
            stored = stored[storedOctets..];
            rest = rest[plainOctets..];
        }

        return plain;
    }
}
