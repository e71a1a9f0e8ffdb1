namespace MailCluster.Frontend.Observability;

internal static partial class ObservabilityLog
{
    [LoggerMessage(2500, LogLevel.Warning, "Short of resources, so new mail is refused with 452 4.3.1: {Reason}")]
    public static partial void ResourcesShort(ILogger log, string reason);

    [LoggerMessage(2501, LogLevel.Information, "Resources suffice again, new mail is taken")]
    public static partial void ResourcesWell(ILogger log);

    [LoggerMessage(
        2502, LogLevel.Warning, "The {Resource} cannot be read and holds up no mail; said once: {Problem}")]
    public static partial void ResourceUnreadable(ILogger log, string resource, string problem);

    [LoggerMessage(2503, LogLevel.Warning, "Some instruments cannot be read and are not in /metrics")]
    public static partial void InstrumentsUnread(ILogger log, Exception fault);

    [LoggerMessage(2504, LogLevel.Warning, "Soon clients will be refused by their own programs: {Advice}")]
    public static partial void CertificateEnds(ILogger log, string advice);

    [LoggerMessage(2505, LogLevel.Warning,
        "Outbound delivery is off, and mail for other hosts is waiting in the queue. To send it, set Outbound.Enabled "
            + "to true and restart the node.")]
    public static partial void OutboundIsOff(ILogger log);
}
