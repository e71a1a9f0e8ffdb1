using Microsoft.Extensions.Logging;

namespace MailCluster.Storage.History;

internal static partial class HistoryLog
{
    [LoggerMessage(2240, LogLevel.Warning,
        "Could not read the commit position from {File}, so a restored database will not be detected: {Fault}")]
    public static partial void Unreadable(ILogger logger, string file, string fault);

    [LoggerMessage(2241, LogLevel.Warning,
        "Could not save the commit position to {File}, so a restored database may not be detected: {Fault}")]
    public static partial void NotWritten(ILogger logger, string file, string fault);

    [LoggerMessage(2242, LogLevel.Critical,
        "The database was rolled back while this node was running. The node has stopped writing: {Fault}")]
    public static partial void SetBack(ILogger logger, string fault);

    [LoggerMessage(2243, LogLevel.Warning, "{Warning} See \"Trial restores\" in backup.md.")]
    public static partial void Trial(ILogger logger, string warning);
}
