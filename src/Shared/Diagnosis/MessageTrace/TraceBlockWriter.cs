using System.Text;
using MailCluster.Shared.Diagnosis.MessageTrace;

namespace MailCluster.Shared.Tracing;

/// <summary>
/// Encodes trace events compactly. A block begins with a version byte. Each event then has its kind, its numbers as
/// 7-bit varints, and its length-prefixed strings. Times are relative to the block's start time.
/// </summary>
/// <param name="start">The block's start time. No event should be much older.</param>
public sealed class TraceBlockWriter(DateTimeOffset start)
{
    public const byte Version = 1;

    /// <summary>The size in bytes at which a block counts as full.</summary>
    public const int OctetsFull = 64 * 1024;

    private readonly long _start = start.ToUnixTimeMilliseconds();
    private byte[] _octets = [Version];
    private int _length = 1;

    public DateTimeOffset Start => start;

    /// <summary>The number of events, not counting <see cref="TraceKind.MessageId"/> entries.</summary>
    public int Count { get; private set; }

    public TraceKeys Keys { get; } = new();

    public ReadOnlyMemory<byte> Octets => _octets.AsMemory(0, _length);

    public bool IsFull => _length >= OctetsFull;

    public void Add(in TraceEvent what)
    {
        Reserve();
        _octets[_length++] = (byte)what.Kind;
        var time = what.Time.ToUnixTimeMilliseconds() - _start;
        Number((ulong)((time << 1) ^ (time >> 63)));
        Number((ulong)what.Message.Value);
        Number((ulong)what.Mailbox.Value);
        Number((ulong)what.Octets);
        Text(what.Source);
        Text(what.Sender);
        Text(what.Recipient);
        Text(what.User);
        Text(what.Reason);
        Count += what.Kind == TraceKind.MessageId ? 0 : 1;
        AddKeys(what);
    }

    private void AddKeys(in TraceEvent what)
    {
        if (what.Kind == TraceKind.MessageId)
        {
            Keys.Add(TraceKeys.Of(what.Reason));
        }

        if (what.Message != default)
        {
            Keys.Add(TraceKeys.Of(what.Message));
        }

        if (what.Mailbox != default)
        {
            Keys.Add(TraceKeys.Of(what.Mailbox));
        }

        Keys.AddAddress(what.Sender);
        Keys.AddAddress(what.Recipient);
        Keys.AddAddress(what.User);
        Keys.AddAddress(TraceForwarding.TargetOf(what));
    }

    private void Number(ulong value)
    {
        for (; value >= 0x80; value >>= 7)
        {
            _octets[_length++] = (byte)(value | 0x80);
        }

        _octets[_length++] = (byte)value;
    }

    private void Text(string text)
    {
        var kept = text.AsSpan(0, Math.Min(text.Length, TraceEvent.TextLengthMax));
        if (Ascii.IsValid(kept))
        {
            Number((ulong)kept.Length);
            _length += Encoding.ASCII.GetBytes(kept, _octets.AsSpan(_length));
            return;
        }

        Number((ulong)Encoding.UTF8.GetByteCount(kept));
        _length += Encoding.UTF8.GetBytes(kept, _octets.AsSpan(_length));
    }

    /// <summary>Makes room for the largest possible event, at ten bytes per number and three per character.</summary>
    private void Reserve()
    {
        const int max = 1 + (9 * 10) + (5 * 3 * TraceEvent.TextLengthMax);
        if (_octets.Length - _length < max)
        {
            Array.Resize(ref _octets, Math.Max(_octets.Length * 2, _length + max));
        }
    }
}
