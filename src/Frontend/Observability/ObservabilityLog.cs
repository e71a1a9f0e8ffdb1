namespace MailCluster.Frontend.Observability;

internal static partial class ObservabilityLog
{
    [LoggerMessage(2500, LogLevel.Warning,
        "Disk space or memory is low, so new mail is refused with 452 4.3.1: {Reason}")]
    public static partial void ResourcesShort(ILogger log, string reason);

    [LoggerMessage(2501, LogLevel.Information, "Disk space and memory are sufficient again, so new mail is accepted")]
    public static partial void ResourcesWell(ILogger log);

    [LoggerMessage(
        2502, LogLevel.Warning,
            "Could not read the {Resource}, so this check is skipped and mail is not affected. This is logged only "
            + "once: {Problem}")]
    public static partial void ResourceUnreadable(ILogger log, string resource, string problem);

    [LoggerMessage(2503, LogLevel.Warning, "Some metrics could not be read and are missing from /metrics")]
    public static partial void InstrumentsUnread(ILogger log, Exception fault);

    [LoggerMessage(2504, LogLevel.Warning,
        "A certificate needs to be renewed, because clients reject an expired one: {Advice}")]
    public static partial void CertificateEnds(ILogger log, string advice);

    [LoggerMessage(2505, LogLevel.Warning,
        "Outbound delivery is off, and mail for remote servers is waiting in the queue. To send it, set "
            + "Outbound.Enabled to true and restart the node.")]
    public static partial void OutboundIsOff(ILogger log);
}
