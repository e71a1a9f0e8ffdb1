using MailCluster.Actors.Storage;
using MailCluster.Objects;
using MailCluster.Storage.Spares;

namespace MailCluster.Storage.ObjectStorage;

/// <summary>The frames of a body in a temporary file, and their descriptor.</summary>
internal sealed class SealedFile(long body, byte[] descriptor, FileStream frames) : IDisposable
{
    public long Body => body;

    public byte[] Descriptor => descriptor;

    public FileStream Frames => frames;

    /// <summary>True once the cache has taken over the file.</summary>
    public bool IsKept { get; set; }

    /// <summary>It does not use the stream's position, because a PUT that timed out may still be reading.</summary>
    public byte[] Read((long Start, int Octets) range)
    {
        var stored = new byte[range.Octets];
        return RandomAccess.Read(frames.SafeFileHandle, stored, range.Start) == stored.Length ? stored
            : throw new IOException("A temporary file is shorter than its frames.");
    }

    public void Dispose()
    {
        if (!IsKept)
        {
            ObjectCache.Discard(frames);
        }
    }
}

/// <summary>The object store of a node, with the parts that guard it.</summary>
internal sealed record Bucket(
    ObjectStoreOptions Options, IObjectStore Objects, BucketOwnership Ownership, ObjectStoreState State,
    ObjectCollector Collector, SpareStore Spares);

/// <summary>Seals large bodies, and stores their frames under a new name.</summary>
/// <param name="bucket">Null if this node has no object store.</param>
internal sealed class FrameWriter(BodyRows rows, BodyKeys keys, ObjectCache files, Bucket? bucket, TimeProvider time)
{
    /// <summary>Limits the buffers for copying local files into the database, however many connections do so.</summary>
    public static SemaphoreSlim Copies { get; } = new(16);

    public BodyKeys Keys => keys;

    /// <summary>True if large bodies belong in the object store, even if it is unavailable now.</summary>
    public bool WantsObjects => bucket is { Options.ReadOnly: false };

    public bool CanPut => bucket is { State.MayWrite: true };

    /// <exception cref="IOException">The temporary file cannot be written.</exception>
    public async Task<SealedFile> SealAsync(long body, long octets, BodySource read)
    {
        var frames = files.CreateFile();
        try
        {
            var descriptor = await SealedBody.SealAsync(body, octets, read, keys, frames).ConfigureAwait(false);
            return new(body, descriptor, frames);
        }
        catch
        {
            ObjectCache.Discard(frames);
            throw;
        }
    }

    /// <summary>Stores the frames as an object, and returns its name. A commit must then take that name.</summary>
    /// <param name="alongside">Runs in the transaction that records the name.</param>
    /// <exception cref="ObjectStoreException">The object may or may not exist. Its name is released later.</exception>
    public async Task<string> PutAsync(
        SealedFile file, Func<ISqlSession, string, ValueTask<int>>? alongside, CancellationToken cancellationToken)
    {
        var (name, octets) = (ObjectNames.InObjectStore(bucket!.Ownership.Store, file.Body), file.Frames.Length);
        await BeginAsync(name, alongside, cancellationToken).ConfigureAwait(false);
        try
        {
            await bucket.Objects.PutAsync(name, file.Frames, cancellationToken).ConfigureAwait(false);
            bucket.State.Written(octets);
            return name;
        }
        catch (ObjectStoreException failure)
        {
            bucket.State.WriteFailed(failure.Message, octets);
            throw;
        }
    }

    /// <summary>Works like <see cref="PutAsync"/> for mail that is stored already, and keeps a spare of it.</summary>
    public async Task<string> PutStoredAsync(SealedFile file, CancellationToken cancellationToken)
    {
        var name = await PutAsync(file, null, cancellationToken).ConfigureAwait(false);
        await bucket!.Spares.KeepAsync(name, file.Frames.Length, file.Read, cancellationToken).ConfigureAwait(false);
        return name;
    }

    /// <summary>Works like <see cref="PutAsync"/>, but stores the frames in the database.</summary>
    public async Task<string> InsertAsync(
        SealedFile file, Func<ISqlSession, string, ValueTask<int>>? alongside, CancellationToken cancellationToken)
    {
        var (name, body) = (ObjectNames.InDatabase(file.Body), SealedBody.Open(file.Body, file.Descriptor, keys));
        await BeginAsync(name, alongside, cancellationToken).ConfigureAwait(false);
        for (var frame = 1; frame <= body.Frames; frame++)
        {
            await Copies.WaitAsync(cancellationToken).ConfigureAwait(false);
            try
            {
                await rows.InsertFrameAsync(name, frame, file.Read(body.StoredRange(frame)), cancellationToken)
                    .ConfigureAwait(false);
            }
            finally
            {
                _ = Copies.Release();
            }
        }

        return name;
    }

    /// <summary>Keeps a new object in the disk cache, because new mail is usually read soon.</summary>
    public void Cache(string name, SealedFile file)
    {
        file.IsKept = true;
        files.Keep(name, file.Frames);
    }

    private Task<int> BeginAsync(
        string name, Func<ISqlSession, string, ValueTask<int>>? alongside, CancellationToken cancellationToken) =>
        rows.Engine.WriteAsync(
            async session => await LooseObjects.BeginAsync(session, name, time.GetUtcNow()).ConfigureAwait(false)
                + (alongside is null ? 0 : await alongside(session, name).ConfigureAwait(false)),
            cancellationToken);
}
