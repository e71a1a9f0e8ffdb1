namespace MailCluster.LoadTest.Scenarios;

internal enum Metric
{
    Errors,
    P50,
    P90,
    P95,
    P99,
    P999,
    Max,
}

/// <summary>An upper limit on the errors or the latency of a run.</summary>
/// <param name="Client">The name of a client group, or null for each group of ordinary clients.</param>
/// <param name="Command">A command such as RCPT, or null for whole operations.</param>
/// <param name="Limit">A share from 0 to 1 for errors, and otherwise milliseconds.</param>
internal sealed record Threshold(string? Client, string? Command, Metric Metric, double Limit);
