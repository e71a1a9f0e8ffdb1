using System.Diagnostics.Metrics;

namespace MailCluster.Benchmarks;

/// <summary>Creates meters that have no listener.</summary>
internal sealed class Meters : IMeterFactory
{
    public Meter Create(MeterOptions options) => new(options);

    public void Dispose()
    {
    }
}
