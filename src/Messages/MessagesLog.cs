namespace MailCluster.Frontend.Imap;

internal static partial class MessagesLog
{
    [LoggerMessage(1006, LogLevel.Warning, "The store cannot be asked: {Problem}")]
    public static partial void StoreUnavailable(ILogger log, string problem);

    [LoggerMessage(1011, LogLevel.Error, "A fault ended the indexing of a folder; searches read what is not indexed")]
    public static partial void IndexingFault(ILogger log, Exception fault);
}
