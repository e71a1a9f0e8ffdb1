using MailCluster.Actors.Storage;
using MailCluster.Remote;
using MailCluster.Shared;

namespace MailCluster.Intake.Inspection;

/// <summary>
/// Reads a message that is not accepted yet. Its head is in memory, and the rest is staged in the store.
/// </summary>
internal sealed class SpooledOctets(IBodyStore bodies, BodyId body, ReadOnlyMemory<byte> head, long length) : IOctets
{
    public long Length => length;

    public async ValueTask<int> ReadAsync(long offset, Memory<byte> destination, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        var wanted = (int)Math.Clamp(length - offset, 0, destination.Length);
        var taken = (int)Math.Clamp(head.Length - offset, 0, wanted);
        if (taken > 0)
        {
            head.Slice((int)offset, taken).CopyTo(destination);
        }

        if (taken < wanted)
        {
            await bodies.ReadStagedAsync(
                body, offset + taken - head.Length, destination[taken..wanted], cancellationToken)
                .ConfigureAwait(false);
        }

        return wanted;
    }
}
