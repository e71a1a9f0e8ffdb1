using System.Buffers;
using MailCluster.Intake;

namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>Receives a literal of an IMAP command, and either keeps or discards it.</summary>
internal sealed class LiteralIn(long octets, bool isKept) : IIncoming
{
    private long _left = octets;

    public byte[] Octets { get; } = isKept ? new byte[octets] : [];

    public bool Take(in ReadOnlySequence<byte> input, out long taken)
    {
        taken = Math.Min(_left, input.Length);
        if (isKept)
        {
            input.Slice(0, taken).CopyTo(Octets.AsSpan((int)(Octets.Length - _left)));
        }

        _left -= taken;
        return _left == 0;
    }

    public ValueTask StoreAsync(bool isWhole) => ValueTask.CompletedTask;
}
