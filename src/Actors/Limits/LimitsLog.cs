using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Limits;

/// <summary>Log messages of per-client limits, from event id 2100. They report server faults only.</summary>
internal static partial class LimitsLog
{
    [LoggerMessage(
        2100, LogLevel.Warning,
        "The owner of a client's limits did not reply within {Deadline}. This is logged at most once a minute.")]
    public static partial void Late(ILogger log, TimeSpan deadline);

    [LoggerMessage(
        2101, LogLevel.Warning,
        "The limits actor of {Shard} was restarted. Its message rate counters were reset; its {Permits} counted "
            + "connections are kept.")]
    public static partial void BeginsAnew(ILogger log, string shard, int permits);
}
