using System.Globalization;

namespace MailCluster.Actors.Tracing;

/// <summary>The position of an event in the cluster-wide order, which is by time and then by block.</summary>
/// <param name="Time">Milliseconds since 1970-01-01 UTC.</param>
/// <param name="Index">The index within the block, counting only the events that match the filter.</param>
public readonly record struct TracePlace(long Time, long Block, int Index) : IComparable<TracePlace>
{
    public static TracePlace Last { get; } = new(long.MaxValue, long.MaxValue, int.MaxValue);

    public int CompareTo(TracePlace other) => (Time, Block, Index).CompareTo((other.Time, other.Block, other.Index));

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Time}-{Block}-{Index}");

    public static bool TryParse(string text, out TracePlace place)
    {
        place = default;
        var parts = text.Split('-');
        if (parts.Length != 3
            || !long.TryParse(parts[0], NumberStyles.None, CultureInfo.InvariantCulture, out var time)
            || !long.TryParse(parts[1], NumberStyles.None, CultureInfo.InvariantCulture, out var block)
            || !int.TryParse(parts[2], NumberStyles.None, CultureInfo.InvariantCulture, out var index))
        {
            return false;
        }

        place = new(time, block, index);
        return true;
    }
}
