namespace MailCluster.Frontend.Commands;

internal static partial class ServeLog
{
    [LoggerMessage(2300, LogLevel.Information, "{Binding} listens on {Endpoints}")]
    public static partial void Listening(ILogger log, string binding, string endpoints);

    [LoggerMessage(2301, LogLevel.Warning, "These settings are ignored because they do not apply to this node: {Keys}")]
    public static partial void NotInForce(ILogger log, string keys);

    [LoggerMessage(2302, LogLevel.Warning, "Configuration warning: {Advice}")]
    public static partial void Advice(ILogger log, string advice);

    [LoggerMessage(2310, LogLevel.Information,
        "The node has warmed up with {Rounds} rounds of clients in {Seconds} s and {CpuSeconds} CPU s")]
    public static partial void WarmedUp(ILogger log, int rounds, double seconds, double cpuSeconds);

    [LoggerMessage(2311, LogLevel.Information, "The node starts without a full warm-up, because {Reason}")]
    public static partial void WarmUpSkipped(ILogger log, string reason);

    [LoggerMessage(2312, LogLevel.Warning, "The warm-up failed. The node starts anyway, and is slower at first.")]
    public static partial void WarmUpFailed(ILogger log, Exception exception);
}
