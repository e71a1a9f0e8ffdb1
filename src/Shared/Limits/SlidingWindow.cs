namespace MailCluster.Shared.Limits;

/// <summary>
/// A rate limiter that allows at most a given count in any 60 s (OXSMTP-EV-08). It counts the current second and the 60
/// before it, so capacity is freed after 60 to 61 s. It allocates 8 bytes per active second, 512 at most, and nothing
/// before first use. This is a mutable struct: keep it in a field.
/// </summary>
public struct SlidingWindow
{
    private const int Buckets = 61;
    private const int FirstBuckets = 2;

    /// <summary>A ring buffer of the seconds that have a count, with the oldest at <c>_first</c>.</summary>
    private Bucket[]? _ring;
    private byte _first;
    private byte _count;
    private int _taken;

    /// <summary>Counts one event if the window has room. A refused event is not counted.</summary>
    /// <param name="second">
    /// The current second of a monotonic clock. If it goes back, the latest second is used.
    /// </param>
    /// <param name="limit">At least 1; may change from call to call.</param>
    public bool TryTake(uint second, int limit)
    {
        DropBefore(second);
        if (_taken >= limit)
        {
            return false;
        }

        if (_count > 0 && Newest.Second >= second)
        {
            Newest.Taken++;
        }
        else
        {
            Append(second);
        }

        _taken++;
        return true;
    }

    /// <summary>True if everything in the window has expired.</summary>
    public readonly bool IsEmptyAt(uint second) => _count == 0 || IsOut(_ring![At(_count - 1)].Second, second);

    private readonly ref Bucket Newest => ref _ring![At(_count - 1)];

    private static bool IsOut(uint bucket, uint second) => second > bucket && second - bucket >= Buckets;

    private readonly int At(int index) => (_first + index) % _ring!.Length;

    private void DropBefore(uint second)
    {
        while (_count > 0 && IsOut(_ring![_first].Second, second))
        {
            _taken -= _ring[_first].Taken;
            _first = (byte)At(1);
            _count--;
        }
    }

    private void Append(uint second)
    {
        if (_ring is null || _count == _ring.Length)
        {
            var wider = new Bucket[Math.Clamp(_count * 2, FirstBuckets, Buckets)];
            for (var i = 0; i < _count; i++)
            {
                wider[i] = _ring![At(i)];
            }

            _ring = wider;
            _first = 0;
        }

        _count++;
        Newest = new Bucket { Second = second, Taken = 1 };
    }

    private struct Bucket
    {
        public uint Second;
        public int Taken;
    }
}
