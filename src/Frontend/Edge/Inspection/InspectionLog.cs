using MailCluster.Remote.Milter;

namespace MailCluster.Frontend.Edge.Inspection;

internal static partial class InspectionLog
{
    [LoggerMessage(
        1020, LogLevel.Warning,
        "The milter at {Address} on listener {Binding} failed ({Fault}: {Problem}). Until it recovers, mail is handled "
        + "as WhenUnavailable specifies. Failures are counted in mailcluster.milter.failures")]
    public static partial void MilterFailed(
        ILogger log, MilterAddress? address, string binding, MilterFault fault, string problem);

    [LoggerMessage(1021, LogLevel.Information, "The milter at {Address} on listener {Binding} is working again")]
    public static partial void MilterIsBack(ILogger log, MilterAddress? address, string binding);

    [LoggerMessage(
        1022, LogLevel.Information,
        "The milter at {Address} on listener {Binding} asked to give message {QueueId} the {Role} {Name}. The request "
        + "was ignored: {Why}. This is counted in mailcluster.milter.addresses.refused")]
    public static partial void AddressRefused(
        ILogger log, MilterAddress? address, string binding, string queueId, string role, string name, string why);
}
