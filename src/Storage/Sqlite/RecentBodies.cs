using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Storage.Sqlite;

/// <summary>
/// Caches small bodies that are likely to be read again soon, because handing a read to a reader thread costs more than
/// the read itself. In the ring buffer, the newest body overwrites the oldest. Bodies are immutable, so an entry is
/// never stale.
/// </summary>
internal sealed class RecentBodies
{
    private const int RingOctets = 8 * 1024 * 1024;
    private const int BodyOctetsMax = 32 * 1024;

    /// <summary>The minimum space that a body takes in the ring, which limits the number of entries.</summary>
    private const int BodyOctetsMin = 512;

    private readonly Lock _gate = new();
    private readonly Dictionary<BodyId, Entry> _entries = [];
    private readonly Queue<(BodyId Body, long Position)> _oldestFirst = new();
    private byte[]? _ring;

    /// <summary>The total number of bytes written to the ring so far. It does not wrap around.</summary>
    private long _position;

    /// <summary>Caches outbound mail, which is read again right away to be signed and sent.</summary>
    public void Committed(CommitUnit unit)
    {
        if (unit.Operations is [StoreOperation.InsertBody body, ..]
            && unit.Operations[^1] is StoreOperation.InsertSpool { Row.Remote: not null })
        {
            Keep(body.Body, body.Head.Span, isWhole: body.Chunks == 0);
        }
    }

    /// <param name="beginning">The first bytes of the body.</param>
    /// <param name="isWhole">True if these bytes are known to be the whole body.</param>
    public void Keep(BodyId body, ReadOnlySpan<byte> beginning, bool isWhole)
    {
        if (beginning.Length > BodyOctetsMax)
        {
            return;
        }

        lock (_gate)
        {
            // The ring has extra space at its end, so that no body wraps around.
            _ring ??= GC.AllocateUninitializedArray<byte>(RingOctets + BodyOctetsMax);
            var end = _position + Math.Max(beginning.Length, BodyOctetsMin);
            while (_oldestFirst.TryPeek(out var oldest) && oldest.Position < end - RingOctets)
            {
                _entries.Remove(_oldestFirst.Dequeue().Body);
            }

            var start = (int)(_position % RingOctets);
            beginning.CopyTo(_ring.AsSpan(start));
            _entries[body] = new(start, beginning.Length, isWhole);
            _oldestFirst.Enqueue((body, _position));
            _position = end;
        }
    }

    /// <summary>Like <see cref="IBodyStore.ReadAsync"/>. Returns false on a cache miss.</summary>
    public bool TryRead(BodyId body, long offset, Span<byte> destination, out int count)
    {
        lock (_gate)
        {
            count = 0;
            if (!_entries.TryGetValue(body, out var entry) || offset < 0 || offset > entry.Octets
                || (!entry.IsWhole && offset + destination.Length > entry.Octets))
            {
                return false;
            }

            count = Math.Min(entry.Octets - (int)offset, destination.Length);
            _ring.AsSpan(entry.Start + (int)offset, count).CopyTo(destination);
            return true;
        }
    }

    private readonly record struct Entry(int Start, int Octets, bool IsWhole);
}
