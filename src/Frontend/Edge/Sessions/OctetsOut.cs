using System.Buffers;
using System.IO.Pipelines;
using MailCluster.Frontend.Imap;

namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>Responses that are too many for one flush.</summary>
internal sealed class OctetsOut(ReadOnlyMemory<byte> octets) : IOutgoing
{
    private ReadOnlyMemory<byte> _rest = octets;

    public bool Write(PipeWriter output)
    {
        var room = (int)Math.Clamp(IOutgoing.UnflushedMax - output.UnflushedBytes, 0, _rest.Length);
        output.Write(_rest.Span[..room]);
        _rest = _rest[room..];
        return _rest.IsEmpty;
    }

    /// <summary>Everything is there already.</summary>
    public ValueTask<bool> ReadAsync() => new(true);
}
