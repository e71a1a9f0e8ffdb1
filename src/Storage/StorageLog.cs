using Microsoft.Extensions.Logging;

namespace MailCluster.Storage;

internal static partial class StorageLog
{
    [LoggerMessage(2232, LogLevel.Warning,
        "{Units} write batches failed because another transaction kept their rows locked. Check pg_stat_activity.")]
    public static partial void LockedTooLong(ILogger logger, int units);

    [LoggerMessage(2200, LogLevel.Information,
        "Store opened in {DataDirectory}: SQLite {Version}, {Migrations} migrations applied")]
    public static partial void Opened(ILogger logger, string dataDirectory, string version, int migrations);

    [LoggerMessage(2201, LogLevel.Error, "Writes to the store are failing: {Fault}")]
    public static partial void WritesFail(ILogger logger, string fault);

    [LoggerMessage(2202, LogLevel.Information, "Writes to the store are succeeding again")]
    public static partial void WritesWork(ILogger logger);

    [LoggerMessage(2203, LogLevel.Warning, "The store refused an invalid or conflicting write batch: {Reason}")]
    public static partial void UnitRefused(ILogger logger, string reason);

    [LoggerMessage(2204, LogLevel.Error, "A commit callback threw an exception")]
    public static partial void ParticipantThrew(ILogger logger, Exception exception);

    [LoggerMessage(2205, LogLevel.Warning, "An SQLite checkpoint failed and will be retried: {Reason}")]
    public static partial void CheckpointFailed(ILogger logger, string reason);

    [LoggerMessage(2206, LogLevel.Error, "A read from the SQLite database failed")]
    public static partial void ReadFailed(ILogger logger, Exception exception);

    [LoggerMessage(2207, LogLevel.Debug,
        "Store cleanup deleted {Bodies} unreferenced message bodies and {Staged} incomplete ones")]
    public static partial void Swept(ILogger logger, int bodies, int staged);

    [LoggerMessage(2208, LogLevel.Warning, "The periodic store cleanup failed and will be retried: {Reason}")]
    public static partial void SweepFailed(ILogger logger, string reason);
}
