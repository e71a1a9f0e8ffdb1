using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Outbound;

internal static partial class OutboundLog
{
    [LoggerMessage(
        2080, LogLevel.Information, "Mail for {Domain} rests until {Next}: {Host} said {Answer}.")]
    public static partial void Resting(ILogger log, string domain, string host, string answer, DateTimeOffset next);

    [LoggerMessage(2081, LogLevel.Warning, "What waits for other hosts could not be read; it is tried again.")]
    public static partial void NotRead(ILogger log, Exception failure);

    [LoggerMessage(
        2082, LogLevel.Warning,
        "Body {Body} was taken by its host for {Recipients} recipients, and that could not be written in time: they may "
            + "get it twice.")]
    public static partial void PerhapsTwice(ILogger log, long body, int recipients);

    [LoggerMessage(
        2083, LogLevel.Warning,
        "{User} has sent to more recipients than one user may: body {Body} is held for {Recipients} recipients. See "
            + "'mailcluster queue list --held'.")]
    public static partial void Held(ILogger log, string user, long body, int recipients);

    [LoggerMessage(2084, LogLevel.Debug, "A report for {Sender} reaches nobody: {Why}.")]
    public static partial void NoReport(ILogger log, string sender, string why);

    [LoggerMessage(2087, LogLevel.Warning, "The report to the sender of body {Body} could not be made.")]
    public static partial void ReportFailed(ILogger log, Exception failure, long body);

    [LoggerMessage(2088, LogLevel.Warning, "Sending body {Body} to {Domain} failed on this node; it is tried again.")]
    public static partial void SendFailed(ILogger log, Exception failure, long body, string domain);
}
