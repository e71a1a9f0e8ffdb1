namespace MailCluster.Messages;

internal static partial class MessagesLog
{
    [LoggerMessage(1006, LogLevel.Warning, "Could not access the mail store: {Problem}")]
    public static partial void StoreUnavailable(ILogger log, string problem);

    [LoggerMessage(1011, LogLevel.Error, "Full-text indexing of a folder failed. Searches will read the unindexed messages directly.")]
    public static partial void IndexingFault(ILogger log, Exception fault);
}
