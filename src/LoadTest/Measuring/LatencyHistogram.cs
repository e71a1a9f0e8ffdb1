using System.Numerics;

namespace MailCluster.LoadTest.Measuring;

/// <summary>
/// A histogram of durations from 1 µs to 1 h. A bucket is at most 1/64 of its value wide, so a percentile is at most
/// 1.6 % too high. Recording a value only increments counters.
/// </summary>
public sealed class LatencyHistogram
{
    private const int SubBits = 6;
    private const int SubCount = 1 << SubBits;
    private const long MicrosecondsMax = 3_600_000_000;

    private static readonly int Buckets = IndexOf(MicrosecondsMax) + 1;

    private readonly long[] _counts = new long[Buckets];

    public long Count { get; private set; }

    /// <summary>The exact maximum, in microseconds.</summary>
    public long Max { get; private set; }

    /// <summary>The exact sum, in microseconds.</summary>
    public long Sum { get; private set; }

    public void Record(long nanoseconds)
    {
        var microseconds = Math.Clamp(nanoseconds / 1000, 0, MicrosecondsMax);
        _counts[IndexOf(microseconds)]++;
        Count++;
        Sum += microseconds;
        Max = Math.Max(Max, microseconds);
    }

    public void Add(LatencyHistogram other)
    {
        for (var index = 0; index < _counts.Length; index++)
        {
            _counts[index] += other._counts[index];
        }

        Count += other.Count;
        Sum += other.Sum;
        Max = Math.Max(Max, other.Max);
    }

    public void Clear()
    {
        Array.Clear(_counts);
        Count = 0;
        Sum = 0;
        Max = 0;
    }

    /// <summary>
    /// Returns the percentile for a share from 0 to 1, in microseconds, or 0 if the histogram is empty.
    /// </summary>
    public long Percentile(double share)
    {
        if (Count == 0)
        {
            return 0;
        }

        var wanted = Math.Max(1, (long)Math.Ceiling(share * Count));
        long seen = 0;
        for (var index = 0; index < _counts.Length; index++)
        {
            seen += _counts[index];
            if (seen >= wanted)
            {
                return Math.Min(HighestOf(index), Max);
            }
        }

        return Max;
    }

    /// <summary>
    /// Returns the non-empty buckets in order, each with its upper bound in microseconds and its count.
    /// </summary>
    public IEnumerable<(long UpTo, long Count)> Recorded()
    {
        for (var index = 0; index < _counts.Length; index++)
        {
            if (_counts[index] > 0)
            {
                yield return (HighestOf(index), _counts[index]);
            }
        }
    }

    /// <summary>Restores a histogram from its <see cref="Recorded"/> buckets, its sum and its maximum.</summary>
    internal static LatencyHistogram From(IEnumerable<(long UpTo, long Count)> buckets, long sum, long max)
    {
        var histogram = new LatencyHistogram { Sum = sum, Max = max };
        foreach (var (upTo, count) in buckets)
        {
            histogram._counts[IndexOf(Math.Clamp(upTo, 0, MicrosecondsMax))] += count;
            histogram.Count += count;
        }

        return histogram;
    }

    private static int IndexOf(long microseconds)
    {
        if (microseconds < SubCount)
        {
            return (int)microseconds;
        }

        var shift = BitOperations.Log2((ulong)microseconds) - SubBits;
        return ((shift + 1) << SubBits) + (int)((microseconds >> shift) - SubCount);
    }

    private static long HighestOf(int index)
    {
        if (index < SubCount)
        {
            return index;
        }

        var shift = (index >> SubBits) - 1;
        return (((long)(index & (SubCount - 1)) + SubCount + 1) << shift) - 1;
    }
}
