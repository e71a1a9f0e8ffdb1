using System.Net;
using System.Security.Cryptography;

namespace MailCluster.Actors.Diagnosis;

/// <summary>Says whose sessions a protocol log records, and for how long. All nodes get the same one.</summary>
/// <param name="Subject">The address of the user, or the IP address of the client.</param>
/// <param name="Account">Null if the subject is a client.</param>
/// <param name="Tenant">The user's tenant, or null.</param>
internal sealed record ProtocolLogOrder(
    string Id, string Subject, long? Account, long? Tenant, DateTimeOffset Started, DateTimeOffset Ends);

/// <param name="Kind">"client", "server" or "note".</param>
internal sealed record ProtocolLine(DateTimeOffset Time, string Session, string Kind, string Text);

/// <param name="Next">The position from which to read on.</param>
/// <param name="Dropped">The number of lines that were dropped before they were read.</param>
internal sealed record ProtocolPage(IReadOnlyList<ProtocolLine> Lines, long Next, long Dropped, bool HasMore);

/// <summary>The lines that this node has recorded for one order. When it is full, the oldest are dropped.</summary>
internal sealed class ProtocolLog(ProtocolLogOrder order, DateTimeOffset since)
{
    public const int BytesMax = 2 << 20;

    private const int BytesPerLine = 100;
    private const int PageLinesMax = 1000;

    private readonly Lock _gate = new();
    private readonly Queue<ProtocolLine> _lines = [];
    private long _first;
    private int _bytes;

    public ProtocolLogOrder Order { get; set; } = order;

    /// <summary>The subject if it is a client, or null.</summary>
    public IPAddress? Client { get; } = order.Account is null ? IPAddress.Parse(order.Subject) : null;

    /// <summary>Tells the positions in this log from those of other nodes, and from those before a restart.</summary>
    public string Instance { get; } = RandomNumberGenerator.GetHexString(6, lowercase: true);

    /// <summary>When this node began to record.</summary>
    public DateTimeOffset Since => since;

    public void Add(ProtocolLine line)
    {
        lock (_gate)
        {
            _lines.Enqueue(line);
            _bytes += SizeOf(line);
            while (_bytes > BytesMax)
            {
                _bytes -= SizeOf(_lines.Dequeue());
                _first++;
            }
        }
    }

    public ProtocolPage Read(long position)
    {
        lock (_gate)
        {
            var end = _first + _lines.Count;
            var start = Math.Clamp(position, _first, end);
            ProtocolLine[] lines = [.. _lines.Skip((int)(start - _first)).Take(PageLinesMax)];
            var next = start + lines.Length;
            return new(lines, next, Math.Max(start - position, 0), next < end);
        }
    }

    private static int SizeOf(ProtocolLine line) => BytesPerLine + (line.Text.Length * sizeof(char));
}
