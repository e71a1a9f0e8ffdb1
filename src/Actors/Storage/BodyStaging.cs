using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Actors.Delivery;

/// <summary>
/// Writes the chunks of one body to the store while it arrives. It is not thread-safe. A chunk's memory must not be
/// reused until its task has completed.
/// </summary>
public sealed class BodyStaging(IBodyStore bodies, ICommitter committer)
{
    private bool _staged;

    public BodyId Body { get; } = bodies.NextId();

    /// <summary>
    /// Lets the store collect the chunks in a local file. The caller must then call
    /// <see cref="SealedBodies.FinishStagingAsync"/> before the commit.
    /// </summary>
    internal bool MayBeLocal { get; init; }

    internal TransferBuffers Buffers { get; init; } = TransferBuffers.None;

    private ILocalStaging? Local => MayBeLocal ? (bodies as ISealedBodies)?.Staging : null;

    /// <summary>Stages one chunk. If the outcome is not Committed, the caller should abandon the body.</summary>
    /// <param name="sequence">Number of the chunk, from 1.</param>
    /// <param name="chunk">
    /// At most <see cref="BodyLayout.ChunkOctets"/> bytes. Only the last chunk may be shorter.
    /// </param>
    /// <param name="cancellationToken">
    /// Is checked only before the commit, because the store reads the chunk until the commit ends.
    /// </param>
    public async ValueTask<CommitOutcome> StageAsync(
        int sequence, ReadOnlyMemory<byte> chunk, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(sequence, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(chunk.Length, BodyLayout.ChunkOctets);
        cancellationToken.ThrowIfCancellationRequested();
        return await StageRunAsync(sequence, chunk);
    }

    /// <summary>Returns a buffer for several chunks, or null if none is free or it would save no commit.</summary>
    internal byte[]? TryRentRun() => Local is null ? Buffers.TryRent() : null;

    /// <summary>Stages one chunk, or those in a buffer from <see cref="TryRentRun"/>, with one commit.</summary>
    internal async ValueTask<CommitOutcome> StageRunAsync(int first, ReadOnlyMemory<byte> chunks)
    {
        var outcome = await (Local?.StageAsync(Body, first, chunks) ?? CommitAsync(first, chunks));
        _staged |= outcome == CommitOutcome.Committed;
        return outcome;
    }

    /// <summary>
    /// Deletes the staged chunks without waiting. If the commit queue is full, the periodic cleanup deletes them later.
    /// </summary>
    public void Discard()
    {
        if (_staged)
        {
            _staged = false;

            // A milter's new body has the same id. It is sealed outside the commit queue, so a discard that still waits
            // there would delete it.
            if (Local?.Discard(Body) != true)
            {
                new CommitUnit(1).Contribute(committer, null, new StoreOperation.DiscardStaged(Body));
            }
        }
    }

    /// <inheritdoc cref="SealedBodies.FinishStagingAsync"/>
    internal ValueTask<bool> FinishAsync(ReadOnlyMemory<byte> head) => bodies.FinishStagingAsync(Body, head);

    private ValueTask<CommitOutcome> CommitAsync(int sequence, ReadOnlyMemory<byte> chunks)
    {
        List<StoreOperation> full = [];
        for (; chunks.Length > BodyLayout.ChunkOctets; chunks = chunks[BodyLayout.ChunkOctets..])
        {
            full.Add(new StoreOperation.StageChunk(Body, sequence++, chunks[..BodyLayout.ChunkOctets]));
        }

        var unit = new CommitUnit(1);
        unit.Contribute(committer, null, [.. full, new StoreOperation.StageChunk(Body, sequence, chunks)]);
        return new(unit.Completion);
    }
}
