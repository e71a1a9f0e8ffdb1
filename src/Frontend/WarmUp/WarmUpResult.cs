using MailCluster.Frontend.Commands;

namespace MailCluster.Frontend.WarmUp;

/// <summary>The outcome of a warm-up. It is logged later, because the node's log is not open yet.</summary>
/// <param name="Rounds">How often all clients have finished.</param>
internal sealed record WarmUpResult(int Rounds, TimeSpan Duration, TimeSpan CpuTime)
{
    /// <summary>Why the warm-up was skipped or ended early, or null.</summary>
    public string? Hurry { get; init; }

    public Exception? Failure { get; init; }

    /// <summary>True if the process has been told to stop.</summary>
    public bool IsSignalled { get; init; }

    public void WriteTo(ILogger log)
    {
        if (Failure is not null)
        {
            ServeLog.WarmUpFailed(log, Failure);
        }
        else if (Hurry is not null)
        {
            ServeLog.WarmUpSkipped(log, Hurry);
        }
        else
        {
            var seconds = Math.Round(Duration.TotalSeconds, 1);
            var cpuSeconds = Math.Round(CpuTime.TotalSeconds, 1);
            ServeLog.WarmedUp(log, Rounds, seconds, cpuSeconds);
        }
    }
}
