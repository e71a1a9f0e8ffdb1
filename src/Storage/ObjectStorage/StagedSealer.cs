using MailCluster.Actors.Storage;
using MailCluster.Objects;
using Microsoft.Extensions.Logging;

namespace MailCluster.Storage.ObjectStorage;

/// <summary>A body that has arrived completely, as its commit will describe it.</summary>
internal sealed record StagedBody(long Id, long Octets, int Chunks, long ChunkOctets);

/// <summary>
/// Seals a body before its commit. The descriptor goes into the body's row in "staged", from where the commit takes it
/// on whichever node it runs.
/// </summary>
/// <param name="sealsAll">Bodies that stay in the database are sealed too.</param>
internal sealed class StagedSealer(
    ISqlEngine engine, FrameWriter writer, UnmovedBodies unmoved, bool sealsAll, ObjectMetrics metrics,
    TimeProvider time, ILogger log) : IDisposable
{
    private const string Stage =
        "INSERT INTO staged (body, chunks, octets, since, sealed, object) VALUES ($1, $2, $3, $4, $5, nullif($6, ''))";

    /// <summary>Limits the buffers that sealing needs, however many connections finish a message at once.</summary>
    private readonly SemaphoreSlim _sealing = new(Environment.ProcessorCount);

    /// <summary>Returns false if the body must be staged as plain chunks.</summary>
    /// <exception cref="StoreUnavailableException">The database is unavailable.</exception>
    public async Task<bool> TrySealAsync(StagedBody body, BodySource read)
    {
        var isLarge = body.Octets > BodyLayout.HeadOctetsMax;
        if (!writer.Keys.CanSeal || !(sealsAll || (isLarge && writer.CanPut)))
        {
            return false;
        }

        if (!isLarge)
        {
            var whole = new byte[body.Octets];
            await read(0, whole).ConfigureAwait(false);
            var descriptor = SealedBody.SealWhole(body.Id, whole, writer.Keys);
            _ = await engine.WriteAsync(session => StageAsync(session, body, descriptor, ""), CancellationToken.None)
                .ConfigureAwait(false);
            return true;
        }

        using var file = await TryWriteFileAsync(body, read).ConfigureAwait(false);
        return file is not null && await TryStoreAsync(body, file).ConfigureAwait(false);
    }

    /// <summary>Queues a body for the mover, unless plain chunks are its configured form.</summary>
    public async Task MoveLaterAsync(StagedBody body)
    {
        var belongsInObject = writer.WantsObjects && body.Octets > BodyLayout.HeadOctetsMax;
        if (belongsInObject || sealsAll)
        {
            await unmoved.AddAsync(body.Id).ConfigureAwait(false);
            metrics.Fallbacks.Add(belongsInObject ? 1 : 0);
        }
    }

    public void Dispose() => _sealing.Dispose();

    private async Task<SealedFile?> TryWriteFileAsync(StagedBody body, BodySource read)
    {
        await _sealing.WaitAsync().ConfigureAwait(false);
        try
        {
            return await writer.SealAsync(body.Id, body.Octets, read).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            BodyLog.NoLocalFile(log, failure.Message);
            return null;
        }
        finally
        {
            _ = _sealing.Release();
        }
    }

    private async Task<bool> TryStoreAsync(StagedBody body, SealedFile file)
    {
        try
        {
            if (writer.CanPut)
            {
                var stored = await writer.PutAsync(file, NameAsync, CancellationToken.None).ConfigureAwait(false);
                writer.Cache(stored, file);
                return true;
            }
        }
        catch (ObjectStoreException)
        {
            _ = await engine.WriteAsync(
                session => session.RunAsync("DELETE FROM staged WHERE body = $1", body.Id), CancellationToken.None)
                .ConfigureAwait(false);
        }

        if (sealsAll)
        {
            _ = await writer.InsertAsync(file, NameAsync, CancellationToken.None).ConfigureAwait(false);
            await (writer.WantsObjects ? MoveLaterAsync(body) : Task.CompletedTask).ConfigureAwait(false);
        }

        return sealsAll;

        ValueTask<int> NameAsync(ISqlSession session, string name) => StageAsync(session, body, file.Descriptor, name);
    }

    private ValueTask<int> StageAsync(ISqlSession session, StagedBody body, byte[] descriptor, string name) =>
        session.RunAsync(
            Stage, body.Id, body.Chunks, body.ChunkOctets, time.GetUtcNow().ToUnixTimeMilliseconds(), descriptor, name);
}
