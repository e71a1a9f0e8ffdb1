namespace MailCluster.Objects;

/// <summary>
/// Keeps the most recently opened frames of all readers in at most 8 MiB, because a reader takes a frame in several
/// short reads. The newest frame overwrites the oldest.
/// </summary>
internal sealed class RecentFrames
{
    private const int Slots = 64;

    private readonly Lock _gate = new();
    private readonly (string? Name, int Frame, byte[]? Octets)[] _slots = new (string?, int, byte[]?)[Slots];
    private int _next;

    public bool TryRead(string name, int frame, int offset, Span<byte> destination)
    {
        lock (_gate)
        {
            foreach (var slot in _slots)
            {
                if (slot.Frame == frame && slot.Name == name)
                {
                    slot.Octets.AsSpan(offset, destination.Length).CopyTo(destination);
                    return true;
                }
            }

            return false;
        }
    }

    public void Keep(string name, int frame, ReadOnlySpan<byte> plain)
    {
        lock (_gate)
        {
            var octets = _slots[_next].Octets ?? new byte[SealedBody.FrameOctets];
            plain.CopyTo(octets);
            _slots[_next] = (name, frame, octets);
            _next = (_next + 1) % Slots;
        }
    }
}
