using MailCluster.LoadTest.Scenarios;

namespace MailCluster.LoadTest.Measuring;

/// <summary>Counts the operations of one client group that were scheduled in one step.</summary>
internal sealed class StepCounts
{
    public long Arrived { get; set; }

    public long Failed { get; set; }

    public long NotBegun { get; set; }

    public long Octets { get; set; }

    public LatencyHistogram Latency { get; } = new();

    public OperationTotal Total(ClientPlan plan)
    {
        var left = Arrived - Latency.Count - Failed - NotBegun;
        return new OperationTotal(
            plan.Name, plan.Kind, Arrived, Latency.Count, Failed, NotBegun, left, Octets, Latency);
    }
}
