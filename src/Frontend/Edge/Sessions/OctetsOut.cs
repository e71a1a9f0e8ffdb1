using System.Buffers;
using System.IO.Pipelines;
using MailCluster.Messages;

namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>Sends responses that are too large for one flush.</summary>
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

    /// <summary>There is nothing to read, because the responses are in memory.</summary>
    public ValueTask<bool> ReadAsync() => new(true);
}
