using System.Globalization;
using MailCluster.Shared.Diagnosis.MessageTrace;
using MailCluster.Shared.Tracing;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Diagnosis.MessageTrace;

internal static partial class TraceLog
{
    [LoggerMessage(2020, LogLevel.Warning, "Could not write the message trace to the store. Retrying.")]
    public static partial void NotWritten(ILogger log, Exception failure);

    [LoggerMessage(2021, LogLevel.Warning, "Skipped damaged block {Block} of the message trace.")]
    public static partial void Damaged(ILogger log, long block);

    /// <summary>deploy/fail2ban/mailcluster.conf matches this text. The client's own text must stay last.</summary>
    [LoggerMessage(2022, LogLevel.Information, "Failed login from {Client} by {Protocol} ({Reason}), user={User}")]
    public static partial void LoginFailed(ILogger log, string client, string protocol, string reason, string user);

    public static void Step(ILogger log, in TraceEvent what)
    {
        var id = what.Message == default ? "-" : what.Message.Value.ToString("X", CultureInfo.InvariantCulture);
        var outcome = DeliveryOutcomes.OutcomeOf(what).ToString().ToLowerInvariant();
        Step(log, id, outcome, what.Source, what.User, what.Octets, what.Sender, what.Recipient, what.Reason);
    }

    [LoggerMessage(2023, LogLevel.Information,
        "Message {QueueId} {Outcome}: client={Client}, user={User}, size={Size}, from=<{Sender}>, to=<{Recipient}> "
        + "{Reason}")]
    private static partial void Step(
        ILogger log, string queueId, string outcome, string client, string user, long size, string sender,
        string recipient, string reason);
}
