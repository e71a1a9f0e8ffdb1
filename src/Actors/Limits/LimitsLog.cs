using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Limits;

/// <summary>Log of the limits per source: our own faults, never a client's doing; event ids from 2100.</summary>
internal static partial class LimitsLog
{
    [LoggerMessage(
        2100, LogLevel.Warning,
        "Homes of sources did not answer within {Deadline}, which is said at most once a minute.")]
    public static partial void Late(ILogger log, TimeSpan deadline);

    [LoggerMessage(
        2101, LogLevel.Warning,
        "The limits of {Shard} were restarted: message rates begin anew, and {Permits} permits are still held.")]
    public static partial void BeginsAnew(ILogger log, string shard, int permits);
}
