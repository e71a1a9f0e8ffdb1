namespace MailCluster.Jmap;

internal static partial class JmapLog
{
    [LoggerMessage(6000, LogLevel.Error,
        "The JMAP method {Method} failed for {User}. This is a bug; please report it.")]
    public static partial void MethodFailed(ILogger log, string method, string user, Exception fault);

    [LoggerMessage(6030, LogLevel.Error, "Push messages for the mailbox {Mailbox} could not be prepared. Retrying.")]
    public static partial void PushFailed(ILogger log, long mailbox, Exception fault);
}
