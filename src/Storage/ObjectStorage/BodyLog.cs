using Microsoft.Extensions.Logging;

namespace MailCluster.Storage.ObjectStorage;

internal static partial class BodyLog
{
    [LoggerMessage(4900, LogLevel.Information, "The object store {Location} is in use.")]
    public static partial void InUse(ILogger log, string location);

    [LoggerMessage(
        4901, LogLevel.Warning,
        "The object store {Location} cannot be used: {Problem} New mail is stored in the database and moved later.")]
    public static partial void Unusable(ILogger log, string location, string problem);

    [LoggerMessage(4902, LogLevel.Error, "{Problem} Run \"mailcluster store audit\" to list all affected messages.")]
    public static partial void Lost(ILogger log, string problem);

    [LoggerMessage(4903, LogLevel.Information, "Moved {Count} bodies that were waiting in the database.")]
    public static partial void Moved(ILogger log, int count);

    [LoggerMessage(4904, LogLevel.Information, "Deleted {Count} objects that no backup needs any more.")]
    public static partial void Deleted(ILogger log, int count);

    [LoggerMessage(4905, LogLevel.Warning, "Moving or deleting stored bodies failed and will be retried: {Problem}")]
    public static partial void MaintenanceFailed(ILogger log, string problem);

    [LoggerMessage(
        4906, LogLevel.Warning, "A temporary file cannot be written, so a body is staged in the database: {Problem}")]
    public static partial void NoLocalFile(ILogger log, string problem);

    [LoggerMessage(4907, LogLevel.Warning, "The object store {Location} needs a change: {Advice}")]
    public static partial void Advised(ILogger log, string location, string advice);

    [LoggerMessage(
        4908, LogLevel.Warning, "The body of message {Body:X} cannot be read, so it is not packed: {Problem}")]
    public static partial void NotPacked(ILogger log, long body, string problem);
}
