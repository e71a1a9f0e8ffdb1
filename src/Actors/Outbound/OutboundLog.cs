using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Outbound;

internal static partial class OutboundLog
{
    [LoggerMessage(
        2080, LogLevel.Information, "Delivery to {Domain} is deferred until {Next}. Failure at {Host}: {Answer}.")]
    public static partial void Resting(ILogger log, string domain, string host, string answer, DateTimeOffset next);

    [LoggerMessage(2081, LogLevel.Warning, "Could not read the outbound queue. Retrying.")]
    public static partial void NotRead(ILogger log, Exception failure);

    [LoggerMessage(2089, LogLevel.Warning, "Could not send an out-of-office reply. It is not retried.")]
    public static partial void AutoReplyFailed(ILogger log, Exception failure);

    [LoggerMessage(
        2082, LogLevel.Warning,
        "The remote server accepted message {Body} for {Recipients} recipients, but this could not be recorded in "
            + "time. They may receive the message twice.")]
    public static partial void PerhapsTwice(ILogger log, long body, int recipients);

    [LoggerMessage(
        2083, LogLevel.Warning,
        "{User} has exceeded the sending limit, so message {Body} is held for {Recipients} recipients. See "
            + "'mailcluster queue list --held'.")]
    public static partial void Held(ILogger log, string user, long body, int recipients);

    [LoggerMessage(
        2097, LogLevel.Warning,
        "{User} has drawn too many complaints, so message {Body} is held for {Recipients} recipients. See "
            + "'mailcluster complaint list'.")]
    public static partial void HeldForComplaints(ILogger log, string user, long body, int recipients);

    [LoggerMessage(2084, LogLevel.Debug, "A bounce or other DSN for {Sender} was not sent: {Why}.")]
    public static partial void NoReport(ILogger log, string sender, string why);

    [LoggerMessage(2087, LogLevel.Warning, "Could not create a bounce or other DSN for message {Body}.")]
    public static partial void ReportFailed(ILogger log, Exception failure, long body);

    [LoggerMessage(2088, LogLevel.Warning, "A local error prevented sending message {Body} to {Domain}. Retrying later.")]
    public static partial void SendFailed(ILogger log, Exception failure, long body, string domain);
}
