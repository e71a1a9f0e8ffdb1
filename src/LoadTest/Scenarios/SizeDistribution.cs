namespace MailCluster.LoadTest.Scenarios;

/// <summary>Draws message sizes from a histogram: it picks a bin by weight, then a uniform size within it.</summary>
internal sealed class SizeDistribution
{
    private readonly SizeBin[] _bins;
    private readonly double[] _until;

    public SizeDistribution(SizePlan plan)
    {
        _bins = [.. plan.Bins];
        _until = new double[_bins.Length];
        var sum = _bins.Sum(bin => bin.Weight);
        var before = 0.0;
        for (var index = 0; index < _bins.Length; index++)
        {
            before += _bins[index].Weight / sum;
            _until[index] = before;
            Mean += _bins[index].Weight / sum * (MinOf(index) + _bins[index].UpTo) / 2;
        }
    }

    /// <summary>The mean size, in bytes.</summary>
    public double Mean { get; }

    public int Draw(Random random)
    {
        var index = Array.BinarySearch(_until, random.NextDouble());
        index = Math.Min(index < 0 ? ~index : index + 1, _bins.Length - 1);
        return random.Next(MinOf(index), _bins[index].UpTo + 1);
    }

    /// <summary>Returns a bin's smallest size. A histogram with a single bin means exactly that size.</summary>
    private int MinOf(int index) => _bins.Length == 1 ? _bins[0].UpTo : index == 0 ? 1 : _bins[index - 1].UpTo + 1;
}
