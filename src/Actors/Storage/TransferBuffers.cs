using System.Buffers;
using MailCluster.Actors.Runtime;

namespace MailCluster.Actors.Storage;

/// <summary>
/// Lends large buffers to the connections that transfer a large message, so that it takes fewer round trips to the
/// database. Their number is limited per node (invariant I8). A connection that gets none uses its own smaller buffer.
/// </summary>
internal sealed class TransferBuffers(int buffersMax)
{
    public const int Octets = 4 * BodyLayout.ChunkOctets;

    /// <summary>The limit on a cluster node. These buffers take 32 MiB.</summary>
    public const int PerClusterNode = 64;

    private readonly BoundedCount _lent = new(buffersMax);

    /// <summary>Lends nothing, for a store without round trips.</summary>
    public static TransferBuffers None { get; } = new(0);

    public int Lent => _lent.Count;

    /// <summary>Returns a buffer of <see cref="Octets"/>, or null if all are in use.</summary>
    public byte[]? TryRent() => _lent.TryAdd() ? ArrayPool<byte>.Shared.Rent(Octets) : null;

    /// <summary>Takes back a buffer from <see cref="TryRent"/>, or a smaller one from the shared pool.</summary>
    public void Return(byte[] buffer)
    {
        if (buffer.Length >= Octets)
        {
            _lent.Add(-1);
        }

        ArrayPool<byte>.Shared.Return(buffer);
    }
}
