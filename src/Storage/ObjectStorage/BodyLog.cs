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

    [LoggerMessage(
        4910, LogLevel.Warning,
        "The body of message {Body:X} cannot be read. {Problem} Clients get a temporary error while it is checked.")]
    public static partial void Suspected(ILogger log, long body, string problem);

    [LoggerMessage(
        4911, LogLevel.Error,
        "The body of message {Body:X} now counts as lost. {Problem} Clients get a notice until it is repaired.")]
    public static partial void Confirmed(ILogger log, long body, string problem);

    [LoggerMessage(4912, LogLevel.Warning, "A pack cannot be rewritten, and its messages are checked. {Problem}")]
    public static partial void NotRewritten(ILogger log, string problem);

    [LoggerMessage(4913, LogLevel.Information, "The background audit has checked the whole object store.")]
    public static partial void Audited(ILogger log);

    [LoggerMessage(4920, LogLevel.Error, "The object store {Location} needs an audit. {Problem} {Remedy}")]
    public static partial void Outdated(ILogger log, string location, string problem, string remedy);
}
