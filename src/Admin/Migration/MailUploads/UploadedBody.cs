using System.Buffers;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Diagnosis.Timing;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Wire;

namespace MailCluster.Admin.Migration.MailUploads;

/// <summary>
/// Reads one uploaded message without changing it. The head stays in memory, and the rest is staged in the store in
/// chunks as it arrives.
/// </summary>
/// <param name="headOctetsMax">The size of the head. Everything after it is staged.</param>
internal sealed class UploadedBody(BodyStaging staging, int headOctetsMax) : IDisposable
{
    /// <summary>
    /// Leaves room for <see cref="WireOctets"/>, which can be twice the stored size and must fit into 32 bits.
    /// </summary>
    public const long OctetsMax = uint.MaxValue / 2;

    private byte[] _head = ArrayPool<byte>.Shared.Rent(headOctetsMax);
    private WireOctetCounter _wire;
    private int _headLength;

    /// <summary>Staging stops beyond this size. It is not checked for a body that fits into the head.</summary>
    public long Limit { get; init; } = OctetsMax;

    public BodyId Body => staging.Body;

    /// <summary>The first bytes of the message. The memory is valid until this object is disposed.</summary>
    public ReadOnlyMemory<byte> Head => _head.AsMemory(0, _headLength);

    public int Chunks { get; private set; }

    public long Octets { get; private set; }

    public uint WireOctets => (uint)_wire.Total(finish: true);

    /// <summary>
    /// Returns false, without reading the rest, if the store refuses a chunk or the message exceeds <see
    /// cref="Limit"/>.
    /// </summary>
    public async ValueTask<bool> TryReadAsync(Stream content, CancellationToken cancellationToken)
    {
        await ReadHeadAsync(content, cancellationToken);
        return await TryReadRestAsync(content, cancellationToken);
    }

    /// <summary>The first step of <see cref="TryReadAsync"/>, which writes nothing.</summary>
    public async ValueTask ReadHeadAsync(Stream content, CancellationToken cancellationToken)
    {
        _headLength = await FillAsync(content, _head.AsMemory(0, headOctetsMax), cancellationToken);
        Count(_head.AsSpan(0, _headLength));
    }

    /// <summary>The second step of <see cref="TryReadAsync"/>.</summary>
    public async ValueTask<bool> TryReadRestAsync(Stream content, CancellationToken cancellationToken) =>
        _headLength < headOctetsMax || await TryStageAsync(content, cancellationToken);

    /// <summary>Deletes the staged chunks.</summary>
    public void Discard() => staging.Discard();

    public void Dispose()
    {
        ArrayPool<byte>.Shared.Return(_head);
        _head = [];
        _headLength = 0;
    }

    private static ValueTask<int> FillAsync(Stream content, Memory<byte> buffer, CancellationToken cancellationToken)
    {
        var read = content.ReadAtLeastAsync(buffer, buffer.Length, throwOnEndOfStream: false, cancellationToken);
        return CommandWaits.TimeAsync(WaitKind.Client, read);
    }

    private async ValueTask<bool> TryStageAsync(Stream content, CancellationToken cancellationToken)
    {
        var chunk = ArrayPool<byte>.Shared.Rent(BodyLayout.ChunkOctets);
        try
        {
            while (true)
            {
                var length = await FillAsync(content, chunk.AsMemory(0, BodyLayout.ChunkOctets), cancellationToken);
                if (length == 0)
                {
                    return await staging.FinishAsync(Head);
                }

                Count(chunk.AsSpan(0, length));
                if (Octets > Limit
                    || await staging.StageAsync(Chunks + 1, chunk.AsMemory(0, length), CancellationToken.None)
                        != CommitOutcome.Committed)
                {
                    return false;
                }

                Chunks++;
            }
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(chunk);
        }
    }

    private void Count(ReadOnlySpan<byte> octets)
    {
        Octets += octets.Length;
        _wire.Add(octets);
    }
}
