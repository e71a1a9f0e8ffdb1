using System.Buffers;
using System.Collections.Concurrent;
using MailCluster.Actors.Storage;
using MailCluster.Objects;
using MailCluster.Shared;
using Microsoft.Extensions.Logging;

namespace MailCluster.Storage.ObjectStorage;

/// <summary>
/// Collects the chunks of each arriving body in an unnamed local file, and seals the body when its head is final. If
/// there is no room for the file, the chunks are staged in the database, and the body is moved after its commit.
/// </summary>
internal sealed class LocalStaging(
    StagedSealer sealer, ObjectCache files, ICommitter committer, TimeProvider time, ILogger log) : ILocalStaging
{
    private const int FilesMax = 512;
    private const long OctetsMax = 1L << 30;

    private static readonly TimeSpan AbandonedAfter = TimeSpan.FromHours(1);

    private readonly ConcurrentDictionary<BodyId, Arriving> _arriving = [];
    private int _files;
    private long _octets;

    public async ValueTask<CommitOutcome> StageAsync(BodyId body, int sequence, ReadOnlyMemory<byte> chunk)
    {
        if (sequence == 1)
        {
            _ = Discard(body);
            _arriving[body] = new() { File = TryCreateFile() };
        }

        if (!_arriving.TryGetValue(body, out var arriving))
        {
            return CommitOutcome.Refused;
        }

        arriving.Touched = time.GetTimestamp();
        var outcome = TryAppend(arriving, chunk.Span) ? CommitOutcome.Committed
            : await SpillAsync(body, arriving).ConfigureAwait(false) is var spilled and not CommitOutcome.Committed
                ? spilled : await CommitAsync(new(body, sequence, chunk)).ConfigureAwait(false);
        (arriving.Chunks, arriving.Octets) = (sequence, arriving.Octets + chunk.Length);
        if (outcome != CommitOutcome.Committed)
        {
            _ = Discard(body);
        }

        return outcome;
    }

    public ValueTask<bool> FinishAsync(BodyId body, ReadOnlyMemory<byte> head) =>
        _arriving.TryGetValue(body, out var arriving)
            ? new(Task.Run(() => SealAsync(body, arriving, head))) : new(true);

    public bool Discard(BodyId body)
    {
        if (!_arriving.TryRemove(body, out var arriving))
        {
            return false;
        }

        var wasLocal = arriving.File is not null;
        Close(arriving);
        return wasLocal;
    }

    public void DiscardAbandoned()
    {
        foreach (var (body, arriving) in _arriving)
        {
            if (arriving.Touched != 0 && time.GetElapsedTime(arriving.Touched) > AbandonedAfter)
            {
                _ = Discard(body);
            }
        }
    }

    /// <summary>Returns false if these bytes are not in a local file.</summary>
    public bool TryRead(BodyId body, long offset, Span<byte> destination) =>
        _arriving.TryGetValue(body, out var arriving) && TryRead(arriving, offset, destination);

    private static bool TryRead(Arriving arriving, long offset, Span<byte> destination)
    {
        try
        {
            return arriving.File is { } file
                && RandomAccess.Read(file.SafeFileHandle, destination, offset) == destination.Length;
        }
        catch (Exception failure) when (failure is IOException or ObjectDisposedException)
        {
            return false;
        }
    }

    private async Task<bool> SealAsync(BodyId body, Arriving arriving, ReadOnlyMemory<byte> head)
    {
        var staged = new StagedBody(body.Value, head.Length + arriving.Octets, arriving.Chunks, arriving.Octets);
        arriving.Touched = time.GetTimestamp();
        try
        {
            if (arriving.File is not null && await sealer.TrySealAsync(staged, ReadAsync).ConfigureAwait(false))
            {
                return true;
            }

            await sealer.MoveLaterAsync(staged).ConfigureAwait(false);
            return await SpillAsync(body, arriving).ConfigureAwait(false) == CommitOutcome.Committed;
        }
        catch (Exception failure) when (failure is StoreUnavailableException or IOException)
        {
            return false;
        }
        finally
        {
            _ = Discard(body);
        }

        ValueTask ReadAsync(long offset, Memory<byte> destination)
        {
            var taken = (int)Math.Clamp(head.Length - offset, 0, destination.Length);
            head.Slice((int)Math.Min(offset, head.Length), taken).CopyTo(destination);
            return taken == destination.Length
                || TryRead(arriving, offset + taken - head.Length, destination.Span[taken..])
                ? ValueTask.CompletedTask : throw new StoreUnavailableException("The staged body was discarded.");
        }
    }

    private FileStream? TryCreateFile()
    {
        try
        {
            if (Interlocked.Increment(ref _files) <= FilesMax)
            {
                return files.CreateUnnamedFile();
            }
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            BodyLog.NoLocalFile(log, failure.Message);
        }

        _ = Interlocked.Decrement(ref _files);
        return null;
    }

    private bool TryAppend(Arriving arriving, ReadOnlySpan<byte> chunk)
    {
        lock (arriving)
        {
            if (arriving.File is not { } file || Volatile.Read(ref _octets) + chunk.Length > OctetsMax)
            {
                return false;
            }

            try
            {
                RandomAccess.Write(file.SafeFileHandle, chunk, arriving.FileOctets);
            }
            catch (IOException failure)
            {
                BodyLog.NoLocalFile(log, failure.Message);
                return false;
            }

            arriving.FileOctets += chunk.Length;
            _ = Interlocked.Add(ref _octets, chunk.Length);
            return true;
        }
    }

    /// <summary>Stages the chunks of the local file in the database, and closes the file.</summary>
    private async Task<CommitOutcome> SpillAsync(BodyId body, Arriving arriving)
    {
        var outcome = CommitOutcome.Committed;
        for (var (at, end) = (0L, arriving.FileOctets);
            at < end && outcome == CommitOutcome.Committed; at += BodyLayout.ChunkOctets)
        {
            await FrameWriter.Copies.WaitAsync().ConfigureAwait(false);
            try
            {
                using var buffer = MemoryPool<byte>.Shared.Rent(BodyLayout.ChunkOctets);
                var (sequence, chunk) = (
                    (int)(at / BodyLayout.ChunkOctets) + 1,
                    buffer.Memory[..(int)Math.Min(BodyLayout.ChunkOctets, end - at)]);
                outcome = !TryRead(arriving, at, chunk.Span) ? CommitOutcome.StoreFailed
                    : await CommitAsync(new(body, sequence, chunk)).ConfigureAwait(false);
            }
            finally
            {
                _ = FrameWriter.Copies.Release();
            }
        }

        Close(arriving);
        return outcome;
    }

    private Task<CommitOutcome> CommitAsync(StoreOperation.StageChunk chunk)
    {
        var unit = new CommitUnit(1);
        _ = unit.Contribute(committer, null, chunk);
        return unit.Completion;
    }

    private void Close(Arriving arriving)
    {
        lock (arriving)
        {
            if (arriving.File is { } file)
            {
                file.Dispose();
                _ = Interlocked.Decrement(ref _files);
                _ = Interlocked.Add(ref _octets, -arriving.FileOctets);
                (arriving.File, arriving.FileOctets) = (null, 0);
            }
        }
    }

    private sealed class Arriving
    {
        /// <summary>Null if the chunks are staged in the database.</summary>
        public FileStream? File { get; set; }

        public long FileOctets { get; set; }

        public long Octets { get; set; }

        public int Chunks { get; set; }

        public long Touched { get; set; }
    }
}
