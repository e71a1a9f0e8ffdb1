namespace MailCluster.Frontend.Certificates;

internal static partial class AcmeLog
{
    [LoggerMessage(4400, LogLevel.Information, "Obtained a certificate for {Names}. It expires on {NotAfter:u}.")]
    public static partial void Obtained(ILogger log, string names, DateTimeOffset notAfter);

    [LoggerMessage(4401, LogLevel.Information, "Ordered a certificate for {Names}.")]
    public static partial void Ordered(ILogger log, string names);

    [LoggerMessage(
        4402, LogLevel.Warning, "Could not obtain a certificate for {Name}: {Problem} The next try is at {Next:u}.")]
    public static partial void Failed(ILogger log, string name, string problem, DateTimeOffset next);

    [LoggerMessage(4403, LogLevel.Warning, "All certificate orders are paused until {Until:u}: {Problem}")]
    public static partial void Paused(ILogger log, DateTimeOffset until, string problem);

    [LoggerMessage(4404, LogLevel.Information, "Registered the ACME account {Url}.")]
    public static partial void Registered(ILogger log, string url);

    [LoggerMessage(4405, LogLevel.Error, "An unexpected error occurred while {What}. The node will retry.")]
    public static partial void JobFailed(ILogger log, string what, Exception fault);

    [LoggerMessage(
        4406, LogLevel.Warning,
        "Could not load the stored certificate of {Subject}: {Problem} Its clients get the default certificate. Run "
        + "\"mailcluster certificate renew\" for it.")]
    public static partial void Unreadable(ILogger log, string subject, string problem);

    [LoggerMessage(
        4407, LogLevel.Information,
        "The CA has moved the renewal of {Subject}, which is now due at {RenewAt:u}. Its explanation: {Explanation}")]
    public static partial void RenewalMoved(ILogger log, string subject, DateTimeOffset renewAt, string explanation);
}
