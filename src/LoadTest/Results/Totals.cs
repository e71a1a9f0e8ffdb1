using MailCluster.LoadTest.Measuring;

namespace MailCluster.LoadTest.Results;

/// <summary>The measurements of one command in one client group.</summary>
/// <param name="Command">The name in upper case, such as RCPT. Failure reasons use the same names.</param>
/// <param name="Latency">The times of the commands that succeeded. Its count is their number.</param>
internal sealed record CommandTotal(string Client, string Command, long Failed, LatencyHistogram Latency);

/// <summary>A period in which no rate changes. An operation belongs to the step in which it was scheduled.</summary>
/// <param name="Number">The number of the step, from 1.</param>
/// <param name="From">Seconds since the start of the run.</param>
/// <param name="To">The end of the step, or of the arrivals if the run ended early.</param>
/// <param name="Operations">One entry for each client group that has arrivals.</param>
internal sealed record StepTotal(int Number, double From, double To, IReadOnlyList<OperationTotal> Operations)
{
    public double PerSecond(long count) => To > From ? count / (To - From) : 0;
}

/// <summary>The outcome of a search for the capacity.</summary>
/// <param name="Step">The number of the last step that met all thresholds, or 0 if none did.</param>
/// <param name="Rate">The operations per second that succeeded in that step, over all groups.</param>
/// <param name="Factor">The rates of that step, divided by those of the first.</param>
/// <param name="Failures">Why the next step failed. It is empty if the search ended before any step failed.</param>
internal sealed record Capacity(int Step, double Rate, double Factor, IReadOnlyList<string> Failures);
