namespace MailCluster.Frontend.Commands;

internal static partial class ServeLog
{
    [LoggerMessage(2300, LogLevel.Information, "{Binding} listens on {Endpoints}")]
    public static partial void Listening(ILogger log, string binding, string endpoints);

    [LoggerMessage(2301, LogLevel.Warning, "These settings are ignored because they do not apply to this node: {Keys}")]
    public static partial void NotInForce(ILogger log, string keys);

    [LoggerMessage(2302, LogLevel.Warning, "Configuration warning: {Advice}")]
    public static partial void Advice(ILogger log, string advice);
}
