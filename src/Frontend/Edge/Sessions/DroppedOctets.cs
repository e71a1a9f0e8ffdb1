using System.Buffers;
using MailCluster.Intake;

namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>Discards a rejected BDAT chunk. The error may be sent only after the whole chunk (RFC 3030 §2).</summary>
internal sealed class DroppedOctets(long octets) : IIncoming
{
    private long _left = octets;

    public bool Take(in ReadOnlySequence<byte> octets, out long taken)
    {
        taken = Math.Min(_left, octets.Length);
        _left -= taken;
        return _left == 0;
    }

    public ValueTask StoreAsync(bool isWhole) => ValueTask.CompletedTask;
}
