namespace MailCluster.Frontend.Edge.Doors;

internal static partial class DoorLog
{
    [LoggerMessage(
        1050, LogLevel.Warning,
        "Cannot pass logins on to {Server}: {Problem} Its users get a temporary failure until it works again")]
    public static partial void ServerFailed(ILogger log, string server, string problem);

    [LoggerMessage(1051, LogLevel.Information, "Logins are passed on to {Server} again")]
    public static partial void ServerRecovered(ILogger log, string server);
}
